# Scenario 12: the replica knows that it has much to apply, so the old primary's server is started at once, and serves.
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
        applier B busy 8s
+1s     kill server A
        | 2.44 A server dies, open
        | 2.44 B receives no more
        | 2.44 - nobody serves
        expect leader B within 1s
        | 2.44 A has the address no more
        | 2.44 A leads no more
        | 2.44 B leads term 2
        expect serves A within 1s
        | 2.85 A server starts in place
        | 2.86 B leads no more
        | 2.87 A leads term 3
        | 2.87 - primary A, epoch 3 (restart)
        | 2.87 - sync {A}, acks 0
        | 2.87 A has the record of epoch 3 written
        | 2.88 - the record of epoch 3 is committed
        | 2.88 A opens
        | 2.88 A has the address
        | 2.88 - A serves
        expect sync A B within 20s
        | 9.51 B receives from A and acknowledges
        | 9.52 A its commits wait for 1 acknowledgement
        | 9.53 - sync {A B}, acks 1
