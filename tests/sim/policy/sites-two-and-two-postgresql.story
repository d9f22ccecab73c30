# Two hosts in each of two sites. No switchover lets a commit into one site only; a lost site loses nothing, and the other one carries on.
# With the synchronous replica beside the primary nobody could take over: https://github.com/patroni/patroni/issues/1915
cluster A B C D X postgresql east=AB west=CD north=X rejoin-auto write=50ms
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
        | 1.52 A begins timeline 2
        | 1.53 A has the record of epoch 1 written
        | 1.55 - the record of epoch 1 is committed
        | 1.55 A opens
        | 1.55 A has the address
        | 1.55 - A serves
        | 1.57 - B is to be rebuilt
        | 1.59 - C is to be rebuilt
        | 1.61 - D is to be rebuilt
        | 2.50 B is rebuilt from A
        | 2.50 D is rebuilt from A
        | 2.50 C is rebuilt from A
        | 2.50 B dbworker ends
        | 2.50 D dbworker ends
        | 2.50 C dbworker ends
        | 2.53 B server dies
        | 2.53 D server dies
        | 2.53 C server dies
        | 3.03 B dbworker starts
        | 3.03 B its rebuild ends
        | 3.03 B server starts in place
        | 3.03 D dbworker starts
        | 3.03 D its rebuild ends
        | 3.03 D server starts in place
        | 3.03 C dbworker starts
        | 3.03 C its rebuild ends
        | 3.03 C server starts in place
        | 3.06 - B is no longer rebuilt
        | 3.08 - C is no longer rebuilt
        | 3.10 - D is no longer rebuilt
        | 3.27 B receives from A and acknowledges
        | 3.27 A its commits wait for 1 acknowledgement
        | 3.27 - nobody serves
        | 3.27 - A serves
        | 3.29 C receives from A and acknowledges
        | 3.29 D receives from A and acknowledges
        | 3.30 - sync {A B}, acks 1
        | 3.33 - sync {A B C}, acks 1
        | 3.33 A its commits wait for 2 acknowledgements
        | 3.33 - nobody serves
        | 3.33 - A serves
        | 3.38 - sync {A B C}, acks 2
        | 3.41 - sync {A B C D}, acks 2
        | 11.06 - feature level 6 is in force
        | 11.17 - sync {A B C D}, acks 1
        | 11.17 A its commits wait for 1 acknowledgement
        | 11.32 - sync {A C D}, acks 1
        | 11.32 A its commits wait for 2 acknowledgements
        | 11.33 - nobody serves
        | 11.33 - A serves
        | 11.57 - sync {A C D}, acks 2
        two-sites always
        mark
        switchover to B
        expect serves B within 2s
        | 13.02 - switchover to B is asked for
        | 13.02 - nobody serves
        | 13.02 A has the address no more
        | 13.02 A server dies, open
        | 13.02 B receives no more
        | 13.02 A leads no more
        | 13.02 C receives no more
        | 13.02 D receives no more
        | 13.05 B leads term 2
        | 13.09 - primary B, epoch 2 (switchover)
        | 13.09 - sync {B C D}, acks 2
        | 13.10 B begins timeline 3
        | 13.10 B has the record of epoch 2 written
        | 13.11 C receives from B and acknowledges
        | 13.11 D receives from B and acknowledges
        | 13.12 - request: done
        | 13.12 - the record of epoch 2 is committed
        | 13.16 B its commits wait for 2 acknowledgements
        | 13.16 B opens
        | 13.17 B has the address
        | 13.17 - B serves
+2s     expect sync B C D
        | 13.49 A server starts in place
        | 13.51 A receives from B and acknowledges
        expect gap 400ms
        switchover to D
        expect serves D within 3s
        | 15.19 - switchover to D is asked for
        | 15.19 - nobody serves
        | 15.19 B has the address no more
        | 15.21 A receives no more
        | 15.21 B server dies, open
        | 15.21 C receives no more
        | 15.21 D receives no more
        | 15.21 B leads no more
        | 15.24 D leads term 3
        | 15.29 - primary D, epoch 3 (switchover)
        | 15.29 - sync {D A}, acks 1
        | 15.29 C receives from D and acknowledges
        | 15.29 D begins timeline 4
        | 15.29 D has the record of epoch 3 written
        | 15.31 A receives from D and acknowledges
        | 15.32 - request: done
        | 15.32 - the record of epoch 3 is committed
        | 15.35 D its commits wait for 1 acknowledgement
        | 15.35 D opens
        | 15.36 D has the address
        | 15.36 - D serves
+3s     expect gap 700ms
        | 15.70 B server starts in place
        | 15.72 B receives from D and acknowledges
        | 15.76 - sync {D A B}, acks 1
        | 15.76 D its commits wait for 2 acknowledgements
        | 15.76 - nobody serves
        | 15.76 - D serves
        | 15.98 - sync {D A B}, acks 2
        two-sites if-healthy
        mark
        off C D
        | 18.36 C is off
        | 18.36 D is off
        | 18.36 - nobody serves
        expect serves any within 1500ms
        | 19.38 A receives no more
        | 19.38 B receives no more
        | 19.40 A leads term 4
        | 19.44 - primary A, epoch 4 (failover)
        | 19.44 - sync {A B}, acks 1
        | 19.44 B receives from A and acknowledges
        | 19.45 A begins timeline 5
        | 19.45 A has the record of epoch 4 written
        | 19.47 - the record of epoch 4 is committed
        | 19.47 A its commits wait for 1 acknowledgement
        | 19.47 A opens
        | 19.48 A has the address
        | 19.48 - A serves
        expect sync A B within 2s
        on C D
        | 19.48 C is on
        | 19.48 D is on
+15s    two-sites always
        | 19.91 C server starts in place
        | 19.91 D server starts in place
        | 19.93 D receives from A and acknowledges
        | 19.93 C receives from A and acknowledges
        | 19.96 - sync {A B D}, acks 1
        | 20.01 - sync {A D}, acks 1
        | 20.03 - sync {A D C}, acks 1
        | 20.04 A its commits wait for 2 acknowledgements
        | 20.04 - nobody serves
        | 20.04 - A serves
        | 20.09 - sync {A D C}, acks 2
        expect serves any for 3s
