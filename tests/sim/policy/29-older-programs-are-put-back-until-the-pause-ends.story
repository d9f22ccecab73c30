# The same, and nobody installs the newer programs: the database closes with the pause, and the other node takes over.
cluster A B X
        install A B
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
+15s    pause 20s
        | 11.00 - feature level 6 is in force
+200ms  put-back A
        | 16.44 - pause, held by A
        told-to-stop A
+5s     expect open A
        | 16.64 A agent ends
        | 16.64 A dbworker ends
        | 16.74 A agent starts
        | 16.74 A dbworker starts
        | 17.60 B receives no more
        | 17.60 - nobody serves
        | 17.61 B leads term 2
        expect serves B within 25s
        | 36.41 A server dies, open
        | 36.41 A has the address no more
        | 37.61 - pause is over
        | 37.61 - primary B, epoch 2 (failover)
        | 37.61 - sync {B}, acks 0
        | 37.61 B has the record of epoch 2 written
        | 37.61 - the record of epoch 2 is committed
        | 37.61 B opens
        | 37.62 B has the address
        | 37.62 - B serves
        expect closed A
+5s     expect sync B
