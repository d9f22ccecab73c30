# Two hosts in each of two sites. No switchover lets a commit into one site only; a lost site loses nothing, and the other one carries on.
# With the synchronous replica beside the primary nobody could take over: https://github.com/patroni/patroni/issues/1915
cluster A B C D X mariadb east=AB west=CD north=X rejoin-auto write=50ms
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
        two-sites always
        mark
        switchover to B
        expect serves B within 2s
        | 13.02 - switchover to B is asked for
        | 13.02 A closes
        | 13.02 - nobody serves
        | 13.02 A has the address no more
        | 13.02 A leads no more
        | 13.02 B receives no more
        | 13.04 C receives no more
        | 13.04 D receives no more
        | 13.05 B leads term 2
        | 13.09 - primary B, epoch 2 (switchover)
        | 13.09 - sync {B C}, acks 1
        | 13.09 A its commits wait for 0 acknowledgements
        | 13.09 B has the record of epoch 2 written
        | 13.09 B its commits wait for 1 acknowledgement
        | 13.09 A receives from B
        | 13.11 C receives from B and acknowledges
        | 13.11 D receives from B
        | 13.11 - request: done
        | 13.11 - the record of epoch 2 is committed
        | 13.14 B opens
        | 13.14 B has the address
        | 13.14 - B serves
+2s     expect sync B C
        expect gap 400ms
        switchover to D
        expect serves D within 3s
        | 15.16 - switchover to D is asked for
        | 15.18 - sync {B C D}, acks 1
        | 15.19 B closes
        | 15.19 - nobody serves
        | 15.19 B has the address no more
        | 15.19 B leads no more
        | 15.20 D receives no more
        | 15.20 C receives no more
        | 15.21 A receives no more
        | 15.22 D leads term 3
        | 15.26 - primary D, epoch 3 (switchover)
        | 15.26 - sync {D B}, acks 1
        | 15.26 D has the record of epoch 3 written
        | 15.26 D its commits wait for 1 acknowledgement
        | 15.27 C receives from D
        | 15.27 B its commits wait for 0 acknowledgements
        | 15.29 B receives from D and acknowledges
        | 15.29 A receives from D
        | 15.29 - request: done
        | 15.29 - the record of epoch 3 is committed
        | 15.31 D opens
        | 15.31 D has the address
        | 15.31 - D serves
+3s     expect gap 700ms
        two-sites if-healthy
        mark
        off C D
        | 18.31 C is off
        | 18.31 D is off
        | 18.31 - nobody serves
        expect serves any within 1500ms
        | 19.30 B receives no more
        | 19.30 A receives no more
        | 19.32 B leads term 4
        | 19.37 - primary B, epoch 4 (failover)
        | 19.37 - sync {B}, acks 0
        | 19.37 B has the record of epoch 4 written
        | 19.37 A receives from B
        | 19.39 - the record of epoch 4 is committed
        | 19.39 B opens
        | 19.40 A receives no more
        | 19.40 A receives from B and acknowledges
        | 19.40 B has the address
        | 19.40 - B serves
        expect sync A B within 2s
        | 19.42 B its commits wait for 1 acknowledgement
        | 19.45 - sync {B A}, acks 1
        on C D
        | 19.45 C is on
        | 19.45 D is on
+15s    two-sites always
        | 19.96 C server starts in place
        | 19.96 D server starts to follow
        | 19.97 D receives from B
        | 19.99 C receives from B
        | 20.00 - sync {B A D}, acks 1
        | 20.02 D receives no more
        | 20.03 D receives from B and acknowledges
        | 20.04 A receives no more
        | 20.04 A receives from B
        | 20.07 - sync {B D}, acks 1
        expect serves any for 3s
