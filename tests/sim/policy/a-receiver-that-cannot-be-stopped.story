# B is elected, but cannot be frozen, and so cannot be promoted. After ten seconds it lets the old primary serve again.
cluster A B X postgresql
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
+1s     fails B freeze
        kill server A
        | 4.19 A server dies, open
        | 4.19 B receives no more
        | 4.19 - nobody serves
        expect leader B within 1s
        | 4.19 A has the address no more
        | 4.19 A leads no more
        | 4.19 B leads term 2
        expect serves none for 9s
        expect serves A within 4s
        | 14.60 A server starts in place
        | 14.61 B leads no more
        | 14.62 A leads term 3
        | 14.62 - primary A, epoch 3 (restart)
        | 14.62 - sync {A}, acks 0
        | 14.63 A begins timeline 4
        | 14.63 A has the record of epoch 3 written
        | 14.63 - the record of epoch 3 is committed
        | 14.63 A opens
        | 14.64 A has the address
        | 14.64 - A serves
