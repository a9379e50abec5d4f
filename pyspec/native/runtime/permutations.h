/* Permutations of N_SORTS sorts at once, and their numbers: where all of them are few, what they do to small codes is kept
 * in tables (see codegen/symmetry.py). */
#ifndef PYSPEC_PERMUTATIONS_H
#define PYSPEC_PERMUTATIONS_H

typedef struct {
    uint8_t to[N_SORTS][64];
    int number; /* if N_PERMS > 0 */
} Perm;

typedef struct { U of[N_SORTS][64]; } Classes;

/* The number of a permutation: the ranks in lexicographic order of its parts, combined. */
FN int perm_rank(const Perm *p) {
    int all = 0;
    for (int k = 0; k < N_SORTS; k++)
        for (int i = 0, n = SORT_SIZE[k]; i < n; i++) {
            int less = 0;
            for (int j = i + 1; j < n; j++) less += p->to[k][j] < p->to[k][i];
            all = all * (n - i) + less;
        }
    return all;
}

/* The permutation with a number. */
static UNUSED Perm perm_numbered(int number) {
    Perm p;
    p.number = number;
    for (int k = N_SORTS - 1; k >= 0; k--) {
        int n = SORT_SIZE[k], digit[64], free[64];
        for (int i = n - 1; i >= 0; i--) {
            digit[i] = number % (n - i);
            number /= n - i;
        }
        for (int i = 0; i < n; i++) free[i] = i;
        for (int i = 0; i < n; i++) {
            p.to[k][i] = (uint8_t)free[digit[i]];
            for (int j = digit[i]; j + 1 < n - i; j++) free[j] = free[j + 1];
        }
    }
    return p;
}

static COLD UNUSED void fill_images(uint16_t *to, U codes, U (*image)(U, const Perm *)) {
    for (int i = 0; i < N_PERMS; i++) {
        Perm p = perm_numbered(i);
        for (U a = 0; a < codes; a++) *to++ = (uint16_t)image(a, &p);
    }
}

static COLD UNUSED void fill_signatures(U *to, U most, U codes, U (*sign)(U, int, U, const Classes *)) {
    for (int k = 0; k < N_SORTS; k++)
        for (U e = 0; e < (U)SORT_SIZE[k]; e++)
            for (U a = 0; a < codes; a++) to[((U)k * most + e) * codes + a] = sign(a, k, e, NULL);
}

#endif
