# Two hosts in each of two sites. No switchover lets a commit into one site only; a lost site loses nothing, and the other one carries on.
# With the synchronous replica beside the primary nobody could take over: https://github.com/patroni/patroni/issues/1915
cluster A B C D X mysql east=AB west=CD north=X rejoin-auto write=50ms
        on A B C D X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 X is on
13s     expect sync A C D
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
        | 1.61 - sync {A B C}, acks 1
        | 1.63 C receives no more
        | 1.64 - sync {A B C D}, acks 1
        | 1.64 C receives from A and acknowledges
        | 1.65 D receives no more
        | 1.65 A its commits wait for 2 acknowledgements
        | 1.66 D receives from A and acknowledges
        | 1.68 - sync {A B C D}, acks 2
        | 11.06 - feature level 6 is in force
        | 11.17 - sync {A B C D}, acks 1
        | 11.17 A its commits wait for 1 acknowledgement
        | 11.20 B receives no more
        | 11.20 B receives from A
        | 11.31 - sync {A C D}, acks 1
        | 11.31 A its commits wait for 2 acknowledgements
        | 11.57 - sync {A C D}, acks 2
        two-sites always
        mark
        switchover to B
        expect serves B within 2s
        | 13.02 - switchover to B is asked for
        | 13.02 - nobody serves
        | 13.04 A closes
        | 13.04 A has the address no more
        | 13.05 A leads no more
        | 13.05 B receives no more
        | 13.06 C receives no more
        | 13.06 D receives no more
        | 13.07 B leads term 2
        | 13.11 - primary B, epoch 2 (switchover)
        | 13.11 - sync {B C D}, acks 2
        | 13.11 A its commits wait for 0 acknowledgements
        | 13.11 B has the record of epoch 2 written
        | 13.11 B its commits wait for 2 acknowledgements
        | 13.11 A receives from B
        | 13.13 C receives from B and acknowledges
        | 13.13 D receives from B and acknowledges
        | 13.14 - request: done
        | 13.14 - the record of epoch 2 is committed
        | 13.16 B opens
        | 13.16 B has the address
        | 13.16 - B serves
+2s     expect sync B C D
        expect gap 400ms
        switchover to D
        expect serves D within 3s
        | 15.18 - switchover to D is asked for
        | 15.19 - nobody serves
        | 15.20 B closes
        | 15.21 B has the address no more
        | 15.21 B leads no more
        | 15.22 D receives no more
        | 15.22 C receives no more
        | 15.23 A receives no more
        | 15.24 D leads term 3
        | 15.28 - primary D, epoch 3 (switchover)
        | 15.28 - sync {D B}, acks 1
        | 15.28 D has the record of epoch 3 written
        | 15.28 D its commits wait for 1 acknowledgement
        | 15.28 C receives from D
        | 15.29 B its commits wait for 0 acknowledgements
        | 15.30 B receives from D and acknowledges
        | 15.30 A receives from D
        | 15.31 - request: done
        | 15.31 - the record of epoch 3 is committed
        | 15.33 D opens
        | 15.33 D has the address
        | 15.33 - D serves
+3s     expect gap 700ms
        | 15.35 - sync {D B A}, acks 1
        | 15.36 A receives no more
        | 15.37 A receives from D and acknowledges
        | 15.39 D its commits wait for 2 acknowledgements
        | 15.43 - sync {D B A}, acks 2
        two-sites if-healthy
        mark
        off C D
        | 18.33 C is off
        | 18.33 D is off
        | 18.33 - nobody serves
        expect serves any within 1500ms
        | 19.27 A receives no more
        | 19.27 B receives no more
        | 19.29 A leads term 4
        | 19.34 - primary A, epoch 4 (failover)
        | 19.34 - sync {A B}, acks 1
        | 19.34 A has the record of epoch 4 written
        | 19.34 A its commits wait for 1 acknowledgement
        | 19.34 B receives from A
        | 19.36 - the record of epoch 4 is committed
        | 19.36 B receives no more
        | 19.36 B receives from A and acknowledges
        | 19.37 A opens
        | 19.37 A has the address
        | 19.37 - A serves
        expect sync A B within 2s
        on C D
        | 19.37 C is on
        | 19.37 D is on
+15s    two-sites always
        | 19.80 C server starts in place
        | 19.80 D server starts to follow
        | 19.83 D receives from A
        | 19.83 C receives from A
        | 19.86 - sync {A B D}, acks 1
        | 19.88 D receives no more
        | 19.89 D receives from A and acknowledges
        | 19.90 B receives no more
        | 19.90 B receives from A
        | 19.93 - sync {A D}, acks 1
        | 19.96 - sync {A D C}, acks 1
        | 19.97 C receives no more
        | 19.98 C receives from A and acknowledges
        | 19.99 A its commits wait for 2 acknowledgements
        | 20.03 - sync {A D C}, acks 2
        expect serves any for 3s
