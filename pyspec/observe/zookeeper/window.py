def around(*a):
    return None
