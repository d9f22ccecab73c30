# Scenario 12: the replica is soon done, so the old primary's server is not started with its tail.
cluster A B X
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 9s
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
        applier B busy 2500ms
+1s     kill server A
        | 2.44 A server dies, open
        | 2.44 B receives no more
        | 2.44 - nobody serves
        expect serves B within 2s
        | 2.44 A has the address no more
        | 2.44 A leads no more
        | 2.44 B leads term 2
        | 4.01 - primary B, epoch 2 (failover)
        | 4.01 - sync {B}, acks 0
        | 4.01 B has the record of epoch 2 written
        | 4.02 - the record of epoch 2 is committed
        | 4.02 B opens
        | 4.02 B has the address
        | 4.02 - B serves
        expect sync A B within 20s
        | 4.41 A server starts to follow
        | 4.42 A receives from B and acknowledges
        | 4.43 B its commits wait for 1 acknowledgement
        | 4.44 - sync {B A}, acks 1
