/* lock.pspec. In a variable, a thread is its _pid + 1, and 0 is none. */
byte newest, inside, behind[THREAD];
bool blocked[THREAD];
#define ME (_pid + 1)
#define ENTER inside++; assert(inside == 1)

active [THREAD] proctype thread() {
  byte ahead;
again:
  behind[_pid] = 0;
  if
  :: d_step { !newest -> newest = ME; ENTER }
  :: d_step { newest -> ahead = newest; newest = ME }
     blocked[_pid] = true;
     d_step { behind[ahead - 1] = ME; ahead = 0 }
     d_step { !blocked[_pid] -> ENTER }
  fi;
  inside--;
  if
  :: behind[_pid]
  :: !behind[_pid] ->
     if
     :: atomic { newest == ME -> newest = 0; goto again }
     :: newest != ME -> behind[_pid]
     fi
  fi;
  blocked[behind[_pid] - 1] = false;
  goto again
}
