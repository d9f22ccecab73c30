# Three hosts and two. While the small site is away, commits wait for both neighbours. When one host returns, commits are in two sites
# from one moment on, and for good: https://github.com/patroni/patroni/issues/1565
cluster A B C D E mysql east=ABC west=DE write=50ms
        on A B C D E
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 E is on
13s     expect sync A D E
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.44 D server starts in place
        | 1.44 E server starts in place
        | 1.46 - primary A, epoch 1 (first start)
        | 1.46 - sync {A}, acks 0
        | 1.46 A has the record of epoch 1 written
        | 1.46 B receives from A and acknowledges
        | 1.46 C receives from A and acknowledges
        | 1.46 - the record of epoch 1 is committed
        | 1.46 A opens
        | 1.47 C receives no more
        | 1.47 C receives from A
        | 1.47 A has the address
        | 1.47 - A serves
        | 1.47 A its commits wait for 1 acknowledgement
        | 1.48 - sync {A B}, acks 1
        | 1.48 - sync {A B C}, acks 1
        | 1.48 C receives no more
        | 1.49 C receives from A and acknowledges
        | 1.49 A its commits wait for 2 acknowledgements
        | 1.49 - sync {A B C}, acks 2
        | 1.49 D receives from A
        | 1.49 E receives from A
        | 1.50 - sync {A B C D}, acks 2
        | 1.51 - sync {A B C D E}, acks 2
        | 1.52 D receives no more
        | 1.53 D receives from A and acknowledges
        | 1.54 E receives no more
        | 1.55 E receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        | 11.01 - sync {A B C D E}, acks 1
        | 11.02 A its commits wait for 1 acknowledgement
        | 11.02 B receives no more
        | 11.02 B receives from A
        | 11.21 - sync {A C D E}, acks 1
        | 11.21 C receives no more
        | 11.22 C receives from A
        | 11.24 - sync {A D E}, acks 1
        | 11.24 A its commits wait for 2 acknowledgements
        | 11.49 - sync {A D E}, acks 2
        expect acks 2
        off D E
        | 13.00 D is off
        | 13.00 E is off
        | 13.00 - nobody serves
        expect sync A B C within 3s
        | 14.02 - sync {A D E B}, acks 2
        | 14.02 B receives no more
        | 14.02 - sync {A D E B C}, acks 2
        | 14.03 B receives from A and acknowledges
        | 14.03 C receives no more
        | 14.03 C receives from A and acknowledges
        | 14.03 - A serves
        | 14.11 - sync {A E B C}, acks 2
        | 14.11 - sync {A B C}, acks 2
        expect acks 2 within 3s
        on D
        | 14.11 D is on
        expect sync A B C D within 3s
        | 14.53 D server starts in place
        | 14.55 D receives from A
        | 14.58 - sync {A B C D}, acks 2
        expect acks 1 within 1s
        | 14.58 - sync {A B C D}, acks 1
        expect sync A B C D
        expect sync A D within 2s
        | 14.58 A its commits wait for 1 acknowledgement
        | 14.58 B receives no more
        | 14.59 B receives from A
        | 14.59 D receives no more
        | 14.62 D receives from A and acknowledges
        | 14.63 - sync {A C D}, acks 1
        | 14.63 C receives no more
        | 14.64 C receives from A
        | 14.66 - sync {A D}, acks 1
        two-sites always
        on E
        | 14.66 E is on
        expect sync A D E within 3s
        | 15.09 E server starts in place
        | 15.12 E receives from A
        | 15.15 - sync {A D E}, acks 1
        expect acks 2 within 3s
        | 15.18 E receives no more
        | 15.20 E receives from A and acknowledges
        | 15.22 A its commits wait for 2 acknowledgements
        | 15.30 - sync {A D E}, acks 2
