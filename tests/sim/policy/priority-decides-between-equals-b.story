# Whichever replica wins the election, the preferred one is promoted if it holds as much.
cluster A B C mysql
        install A B C
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
14s     expect serves A
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 C receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 C receives no more
        | 1.44 A its commits wait for 1 acknowledgement
        | 1.44 C receives from A
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
        | 1.45 - sync {A B C}, acks 1
        | 1.45 C receives no more
        | 1.45 C receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        priority B 2
        quiet
+1s     mark
        off A
        | 15.00 A is off
        | 15.00 - nobody serves
        expect primary B within 2s
        | 15.90 B receives no more
        | 15.91 C receives no more
        | 15.91 B leads term 2
        | 16.00 - primary B, epoch 2 (failover)
        | 16.00 - sync {B C}, acks 1
        expect changes 1
