# Five nodes, of which three are never promoted: commits wait for the one candidate alone.
cluster A B C D E mysql
        install A B C D E
        on A B C D E
14s     expect serves A
        expect acks 2
        priority B 0
        priority C 0
        priority D 0
        expect sync A E within 5s
        expect acks 1 for 5s
        off A
        expect serves E within 4s
