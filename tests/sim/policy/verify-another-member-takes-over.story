# The same with a third node, which holds everything: it takes over by itself.
cluster A B C mysql
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        expect sync A B C within 8s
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
+1s     quiet
        | 1.45 C receives no more
        | 1.45 C receives from A and acknowledges
+1s     promotion-loses C 5
        start A fails
        kill server A
        | 3.45 A server dies, open
        | 3.45 B receives no more
        | 3.45 C receives no more
        | 3.45 - nobody serves
        expect primary C within 1s
        | 3.45 A has the address no more
        | 3.45 A leads no more
        | 3.45 C leads term 2
        | 3.45 - primary C, epoch 2 (failover)
        | 3.45 - sync {C B}, acks 1
        busy
        expect serves B within 5s
        | 3.46 C leads no more
        | 3.46 B receives from C and acknowledges
        | 3.46 B receives no more
        | 3.46 B leads term 3
        | 3.46 - primary B, epoch 3 (failover)
        | 3.46 - sync {B}, acks 0
        | 3.46 B has the record of epoch 3 written
        | 3.46 C receives from B and acknowledges
        | 3.47 - the record of epoch 3 is committed
        | 3.47 B opens
        | 3.47 B its commits wait for 1 acknowledgement
        | 3.47 B has the address
        | 3.47 - B serves
