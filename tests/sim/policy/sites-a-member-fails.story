# MariaDB: the one replica that acknowledges fails, and its neighbour steps in, not the primary's. With the whole site gone writes go on
# in one, until the first host is back: https://github.com/openark/orchestrator/issues/1137
cluster A B C D X east=AB west=CD north=X write=50ms
        on A B C D X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 X is on
13s     expect sync A C
        | 1.04 A leads term 1
        | 1.46 A server starts in place
        | 1.47 B server starts in place
        | 1.48 C server starts in place
        | 1.48 D server starts in place
        | 1.52 - primary A, epoch 1 (first start)
        | 1.52 - sync {A}, acks 0
        | 1.52 A has the record of epoch 1 written
        | 1.52 B receives from A and acknowledges
        | 1.54 C receives from A and acknowledges
        | 1.54 D receives from A and acknowledges
        | 1.54 - the record of epoch 1 is committed
        | 1.54 A opens
        | 1.55 C receives no more
        | 1.55 D receives no more
        | 1.55 A its commits wait for 1 acknowledgement
        | 1.55 A has the address
        | 1.55 - A serves
        | 1.57 C receives from A
        | 1.57 D receives from A
        | 1.59 - sync {A B}, acks 1
        | 11.06 - feature level 6 is in force
        | 11.17 - sync {A B C}, acks 1
        | 11.19 C receives no more
        | 11.20 C receives from A and acknowledges
        | 11.22 B receives no more
        | 11.22 B receives from A
        | 11.24 - sync {A C}, acks 1
        priority B 9
        two-sites always
+1s     off C
        | 14.00 C is off
        | 14.00 - nobody serves
        expect sync A D within 2s
        | 15.09 - sync {A C D}, acks 1
        | 15.10 D receives no more
        | 15.11 D receives from A and acknowledges
        | 15.11 - A serves
        | 15.13 - sync {A D}, acks 1
+1s     two-sites if-healthy
        off D
        | 16.13 D is off
        | 16.13 - nobody serves
        expect sync A B within 2s
        | 17.29 - sync {A D B}, acks 1
        | 17.29 B receives no more
        | 17.29 B receives from A and acknowledges
        | 17.29 - A serves
        | 17.32 - sync {A B}, acks 1
        expect serves A for 1s
        on C
        | 18.32 C is on
        expect sync A C within 3s
        | 18.77 C server starts in place
        | 18.79 C receives from A
        | 18.85 - sync {A B C}, acks 1
        | 18.86 C receives no more
        | 18.87 C receives from A and acknowledges
        | 18.90 B receives no more
        | 18.90 B receives from A
        | 18.93 - sync {A C}, acks 1
        two-sites always
        expect sync A C for 5s
