# The only replica is never promoted. The cluster waits, and the remedy that it names works without a primary.
cluster A B X
        install A B
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
14s     expect serves A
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
        | 11.00 - feature level 6 is in force
        priority B 0
        expect sync A B for 3s
        expect if-one-fails A no other node is fit to take over
        off A
        | 17.00 A is off
        | 17.00 - nobody serves
+1s     expect serves none for 10s
        | 18.15 B receives no more
        | 18.16 B leads term 2
        expect says B mhactl priority B 1
        failover to B old-primary-is-off refused
        priority B 1
        expect serves B within 1s
        | 28.00 - primary B, epoch 2 (failover)
        | 28.00 - sync {B}, acks 0
        | 28.00 B has the record of epoch 2 written
        | 28.01 - the record of epoch 2 is committed
        | 28.01 B opens
        | 28.02 B has the address
        | 28.02 - B serves
        expect change failover
