# Five nodes, of which three are never promoted: commits wait for the one candidate alone.
cluster A B C D E mysql
        install A B C D E
        on A B C D E
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 E is on
14s     expect serves A
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.41 D server starts in place
        | 1.41 E server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 C receives from A and acknowledges
        | 1.43 D receives from A and acknowledges
        | 1.43 E receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.44 C receives no more
        | 1.44 D receives no more
        | 1.44 E receives no more
        | 1.44 C receives from A
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 A its commits wait for 1 acknowledgement
        | 1.44 D receives from A
        | 1.44 E receives from A
        | 1.45 - sync {A B}, acks 1
        | 1.45 - sync {A B C}, acks 1
        | 1.45 C receives no more
        | 1.45 - sync {A B C D}, acks 1
        | 1.45 C receives from A and acknowledges
        | 1.46 A its commits wait for 2 acknowledgements
        | 1.46 D receives no more
        | 1.46 D receives from A and acknowledges
        | 1.46 - sync {A B C D}, acks 2
        | 1.47 - sync {A B C D E}, acks 2
        | 1.47 E receives no more
        | 1.47 E receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        expect acks 2
        priority B 0
        priority C 0
        priority D 0
        expect sync A E within 5s
        | 14.00 B receives no more
        | 14.01 B receives from A
        | 14.18 - sync {A C D E}, acks 2
        | 14.18 C receives no more
        | 14.19 C receives from A
        | 14.43 - sync {A D E}, acks 2
        | 14.43 - sync {A D E}, acks 1
        | 14.43 A its commits wait for 1 acknowledgement
        | 14.44 D receives no more
        | 14.44 D receives from A
        | 14.68 - sync {A E}, acks 1
        expect acks 1 for 5s
        off A
        | 19.68 A is off
        | 19.68 - nobody serves
        expect serves E within 4s
        | 20.75 E receives no more
        | 20.76 B receives no more
        | 20.76 C receives no more
        | 20.76 D receives no more
        | 20.76 E leads term 2
        | 20.76 - primary E, epoch 2 (failover)
        | 20.76 - sync {E}, acks 0
        | 20.76 E has the record of epoch 2 written
        | 20.76 B receives from E and acknowledges
        | 20.76 C receives from E and acknowledges
        | 20.76 D receives from E and acknowledges
        | 20.76 - the record of epoch 2 is committed
        | 20.77 E opens
        | 20.77 C receives no more
        | 20.77 D receives no more
        | 20.77 E has the address
        | 20.77 - E serves
