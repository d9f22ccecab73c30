# A node in maintenance that has to lead leaves its server stopped too, and the maintenance can be ended without a primary.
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
        maintenance B on
+1s     kill server B
        | 14.00 - B is to be drained: maintenance
        | 14.01 - sync {A}, acks 0
        | 14.01 A its commits wait for 0 acknowledgements
        | 14.01 B receives no more
        | 14.01 B receives from A
        | 15.00 B server dies
        off A
        | 15.00 A is off
        | 15.00 - nobody serves
        expect leader B within 6s
        | 16.91 B leads term 2
        expect down B for 5s
        maintenance B off
        expect up B within 3s
        | 21.91 - request: done: no longer drained
        | 21.91 - B is no longer drained
        | 22.31 B server starts in place
        expect serves none
