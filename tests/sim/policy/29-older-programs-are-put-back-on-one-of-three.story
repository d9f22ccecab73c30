# The same on one of three data nodes: it is in the sync set, and its position is needed when the primary's host dies.
cluster A B C mysql
        install A B C
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        expect sync A B C within 12s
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
+15s    put-back C
        | 1.45 C receives no more
        | 1.45 C receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        told-to-stop C
        expect sync A B C within 12s
+5s     mark
        | 16.45 C agent ends
        | 16.45 C dbworker ends
        | 16.55 C agent starts
        | 16.55 C dbworker starts
        | 17.55 C receives no more
        | 17.68 - sync {A B}, acks 1
        off A
        | 21.45 A is off
        | 21.45 - nobody serves
        expect serves B within 3s
        | 22.40 B receives no more
        | 22.41 B leads term 2
        | 22.41 - primary B, epoch 2 (failover)
        | 22.41 - sync {B}, acks 0
        | 22.41 B has the record of epoch 2 written
        | 22.41 - the record of epoch 2 is committed
        | 22.42 B opens
        | 22.42 B has the address
        | 22.42 - B serves
+5s     expect sync B within 1s
        install C
        told-to-stop C
        expect sync B C within 9s
        | 27.42 C agent ends
        | 27.42 C dbworker ends
        | 27.52 C agent starts
        | 27.52 C dbworker starts
        | 27.61 C receives from B and acknowledges
        | 27.62 B its commits wait for 1 acknowledgement
        | 27.63 - sync {B C}, acks 1
