# Commits wait for a slow standby, and somebody removes the commit rule. The agent puts it back, but B lacks what was acknowledged
# meanwhile: it has left the sync set, and is not promoted when A dies.
cluster A B X postgresql rejoin-auto
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 2.43 B is rebuilt from A
        | 2.43 B dbworker ends
        | 2.46 B server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.97 - B is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
+1s     replication to B 3s
        rule-removed A
        | 4.19 A its commits wait for 0 acknowledgements
+400ms  off A
        | 4.44 A its commits wait for 1 acknowledgement
        | 4.44 - nobody serves
        | 4.44 - sync {A}, acks 0
        | 4.44 - A serves
        | 4.44 A its commits wait for 0 acknowledgements
        | 4.59 A is off
        | 4.59 - nobody serves
        expect serves none for 5s
        | 6.00 B receives no more
        | 6.01 B leads term 2
        expect waits B it is not in the sync set
        replication to B 0ms
        on A
        | 9.59 A is on
        expect serves A within 8s
        | 10.01 A server starts in place
        | 10.02 B leads no more
        | 11.01 A leads term 3
        | 11.01 - primary A, epoch 3 (restart)
        | 11.01 - sync {A}, acks 0
        | 11.01 B receives from A and acknowledges
        | 11.02 A begins timeline 4
        | 11.02 A has the record of epoch 3 written
        | 11.02 - the record of epoch 3 is committed
        | 11.02 A opens
        | 11.03 A its commits wait for 1 acknowledgement
        | 11.03 A has the address
        | 11.03 - A serves
        expect sync A B within 15s
        | 11.04 - sync {A B}, acks 1
