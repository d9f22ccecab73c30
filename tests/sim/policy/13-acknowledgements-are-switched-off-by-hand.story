# The replica receives from the primary by its own account, but acknowledges nothing. It leaves the sync set, is told to follow
# again, and returns.
cluster A B X mysql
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
+1s     replicates-anew B mute
        | 2.44 B receives no more
        | 2.44 - nobody serves
        expect sync A within 3s
        | 2.44 B receives from A
        | 3.68 - sync {A}, acks 0
        expect sync A B within 8s
        | 3.68 A its commits wait for 0 acknowledgements
        | 3.68 - A serves
        | 4.68 B receives no more
        | 4.68 B receives from A and acknowledges
        | 4.68 A its commits wait for 1 acknowledgement
        | 4.69 - sync {A B}, acks 1
        expect serves A
