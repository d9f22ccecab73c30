# B has applied everything when it is chosen, and its promotion then drops five transactions. It stays closed, also after its agent has
# restarted, until an operator decides.
cluster A B X mysql
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 8s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 A its commits wait for 1 acknowledgement
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
+1s     promotion-loses B 5
        off A
        | 2.44 A is off
        | 2.44 - nobody serves
        expect primary B within 3s
        | 3.40 B receives no more
        | 3.41 B leads term 2
        | 3.41 - primary B, epoch 2 (failover)
        | 3.41 - sync {B}, acks 0
        expect waits B its promotion counted on within 2s
        expect serves none for 3s
        | 3.41 B leads no more
        | 3.42 B leads term 3
        kill agent B
        | 6.41 B agent ends
        expect serves none for 5s
        | 6.41 B dbworker ends
        | 6.51 B agent starts
        | 6.51 B dbworker starts
        | 7.56 B leads term 4
        expect waits B its promotion counted on
        failover to B old-primary-is-off
        expect serves B within 2s
        | 11.41 - failover to B is asked for
        | 11.42 - request: done
        | 11.42 - primary B, epoch 4 (forced)
        | 11.42 B has the record of epoch 4 written
        | 11.42 - the record of epoch 4 is committed
        | 11.42 B opens
        | 11.43 B has the address
        | 11.43 - B serves
