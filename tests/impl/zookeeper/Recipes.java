// Curator's recipes, each with two competing clients. Arguments: the connect string, and user:password.
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreMutex;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.retry.RetryNTimes;

public class Recipes {
    static final RetryNTimes RETRY = new RetryNTimes(20, 500);

    public static void main(String[] arguments) throws Exception {
        try (CuratorFramework a = connect(arguments); CuratorFramework b = connect(arguments)) {
            exclusive(new InterProcessMutex(a, "/locks/mutex"), new InterProcessMutex(b, "/locks/mutex"));
            exclusive(new InterProcessSemaphoreMutex(a, "/lease"), new InterProcessSemaphoreMutex(b, "/lease"));
            exclusive(new InterProcessReadWriteLock(a, "/rw").readLock(), new InterProcessReadWriteLock(b, "/rw").writeLock());
            election(a, b);
            cache(a, b);
            sharedData(a, b);
            eventually("empty containers are deleted", () -> a.checkExists().forPath("/locks/mutex") == null);
        }
        System.out.println("all recipes work");
        System.exit(0);
    }

    static CuratorFramework connect(String[] arguments) {
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0])
            .authorization("digest", arguments[1].getBytes()).retryPolicy(RETRY).build();
        client.start();
        return client;
    }

    static void check(String what, boolean holds) {
        if (!holds) {
            System.out.println("failed: " + what);
            System.exit(1);
        }
    }

    static void eventually(String what, Callable<Boolean> condition) throws Exception {
        for (int tries = 0; !condition.call(); tries++) {
            check(what, tries < 1000);
            Thread.sleep(200);
        }
    }

    static void exclusive(InterProcessLock first, InterProcessLock second) throws Exception {
        first.acquire();
        check(second + " waits", !second.acquire(1, TimeUnit.SECONDS));
        first.release();
        check(second + " follows", second.acquire(60, TimeUnit.SECONDS));
        second.release();
    }

    static void election(CuratorFramework a, CuratorFramework b) throws Exception {
        LeaderLatch first = new LeaderLatch(a, "/election/leader"), second = new LeaderLatch(b, "/election/leader");
        first.start();
        eventually("a leader", first::hasLeadership);
        second.start();
        eventually("two participants", () -> second.getParticipants().size() == 2);
        check("one leader", !second.hasLeadership());
        first.close();
        eventually("the next leader", second::hasLeadership);
        second.close();
    }

    static void cache(CuratorFramework a, CuratorFramework b) throws Exception {
        List<String> seen = new CopyOnWriteArrayList<>();
        a.create().forPath("/cached");
        try (CuratorCache cache = CuratorCache.build(b, "/cached")) {
            cache.listenable().addListener((type, old, now) -> seen.add(type + " " + (now == null ? old : now).getPath()));
            cache.start();
            eventually("the cache fills", () -> cache.get("/cached").isPresent());
            a.create().creatingParentContainersIfNeeded().forPath("/cached/x/y");
            eventually("a creation", () -> seen.contains("NODE_CREATED /cached/x/y"));
            a.setData().forPath("/cached/x/y", new byte[] {1});
            eventually("a change", () -> seen.contains("NODE_CHANGED /cached/x/y"));
            a.delete().forPath("/cached/x/y");
            eventually("a deletion", () -> seen.contains("NODE_DELETED /cached/x/y"));
        }
        try (GroupMember one = new GroupMember(a, "/group", "a"); GroupMember two = new GroupMember(b, "/group", "b")) {
            one.start();
            two.start();
            eventually("two members", () -> one.getCurrentMembers().size() == 2);
        }
    }

    static void sharedData(CuratorFramework a, CuratorFramework b) throws Exception {
        check("an increment", new DistributedAtomicLong(a, "/atomic/n", RETRY).increment().succeeded());
        check("two increments", new DistributedAtomicLong(b, "/atomic/n", RETRY).increment().postValue() == 2);
        try (SharedCount one = new SharedCount(a, "/count", 0); SharedCount two = new SharedCount(b, "/count", 0)) {
            one.start();
            two.start();
            one.setCount(7);
            eventually("a shared count", () -> two.getCount() == 7);
        }
        new SimpleDistributedQueue(a, "/queue").offer(new byte[] {5});
        check("a queue", new SimpleDistributedQueue(b, "/queue").take()[0] == 5);
        new DistributedBarrier(b, "/barrier").setBarrier();
        check("a barrier", !new DistributedBarrier(b, "/barrier").waitOnBarrier(1, TimeUnit.SECONDS));
        new DistributedBarrier(a, "/barrier").removeBarrier();
        check("a lifted barrier", new DistributedBarrier(b, "/barrier").waitOnBarrier(60, TimeUnit.SECONDS));
    }
}
