# MariaDB: the preferred replica takes the place in the sync set and takes over. A preferred node that returns causes no failback.
cluster A B C
        install A B C
        on A B C
14s     expect serves A
        expect sync A B
        mark
        priority A 9
        priority C 2
        expect sync A C within 3s
        expect gap 100ms
        quiet
+1s     off A
        expect primary C within 3s
        busy
+3s     on A
        expect sync A C within 9s
        expect serves C for 20s
