# MariaDB. The other site comes back with a backlog that it will not have applied for a minute. Commits are in two sites at once all the same:
# it fetches that backlog again under its own account, and the neighbour acknowledges until it has.
cluster A B C D X mariadb east=AB west=CD north=X write=50ms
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
        cut C D | A B X
        | 13.00 - nobody serves
        expect sync A B within 3s
        | 14.19 - sync {A C B}, acks 1
        | 14.19 C receives no more
        | 14.19 B receives no more
        | 14.19 B receives from A and acknowledges
        | 14.19 - A serves
        | 14.22 - sync {A B}, acks 1
+2s     applier C held 60s
        applier D held 60s
        mark
        heal
        expect sync A D within 2s
        | 16.31 - sync {A B D}, acks 1
        | 16.32 C receives from A
        | 16.33 D receives no more
        | 16.34 D receives from A and acknowledges
        | 16.36 B receives no more
        | 16.37 B receives from A
        | 16.41 - sync {A D}, acks 1
        expect gap 200ms
        two-sites always
+2s     off A B
        | 18.41 A is off
        | 18.41 B is off
        | 18.41 - nobody serves
        expect serves any within 70s
        | 19.47 D receives no more
        | 19.48 C receives no more
        | 19.50 D leads term 2
        | 76.40 - primary D, epoch 2 (failover)
        | 76.40 - sync {D}, acks 0
        | 76.40 D has the record of epoch 2 written
        | 76.40 C receives from D and acknowledges
        | 76.42 - the record of epoch 2 is committed
        | 76.42 D opens
        | 76.43 D its commits wait for 1 acknowledgement
        | 76.43 D has the address
        | 76.43 - D serves
