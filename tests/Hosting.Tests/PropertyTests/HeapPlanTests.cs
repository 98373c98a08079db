using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Core.Memory;
using DEngine.Core.Snapshots;
using DEngine.Engine;
using DEngine.Network.Limits;
using DEngine.Runtime.EventLoop;

namespace DEngine.Hosting.Tests.PropertyTests;

/// <summary>The model adds up the limits that docs/internals/limits.md lists, as if all of them were reached at the same time.</summary>
public sealed class HeapPlanTests
{
    private const long KiB = 1 << 10, MiB = 1 << 20;

    /// <summary>The heap of a 512 MiB container, which is the smallest in the sizing guide.</summary>
    private const long SmallestHeap = 384 * MiB;

    private static readonly DEngineOptions Defaults = new();

    public enum Role
    {
        SingleNode,
        Member,
        MemberInstallingSnapshot,
        SingleThatGainedMembers,
        EmbeddedSingle,
        EmbeddedMember,
        EmbeddedMemberInstallingSnapshot,
    }

    public enum Order
    {
        DataFirst,
        ClientsFirst,
        Interleaved,
    }

    public static IEnumerable<object[]> Cases => Enum.GetValues<Role>().SelectMany(_ => Enum.GetValues<Order>(), (role, order) => new object[] { role, order });

    [Theory]
    [MemberData(nameof(Cases))]
    public void With_default_settings_all_limits_together_fit_the_heap(Role role, Order order)
    {
        bool isEmbedded = role is Role.EmbeddedSingle or Role.EmbeddedMember or Role.EmbeddedMemberInstallingSnapshot;
        for (int seed = 0; seed < 200; seed++)
        {
            Random random = new(seed);
            long heap = seed % 4 == 0 ? SmallestHeap : (long)(SmallestHeap * Math.Pow(2, 8 * random.NextDouble()));
            MemoryPlan plan = new(Defaults, ownsProcess: !isEmbedded, heap);
            (long dataMax, int peers) = role switch
            {
                Role.SingleNode or Role.EmbeddedSingle => (plan.Budget.DataBytes * plan.Budget.DataFactorAlone, 0),
                Role.SingleThatGainedMembers => (plan.Budget.DataBytes * plan.Budget.DataFactorAlone, random.Next(1, 3)),
                _ => (isEmbedded ? heap / 3 : plan.Budget.DataBytes, random.Next(1, 7)),
            };

            // The leader lets a follower's history burst to its full size, however far the follower's own buffers have shrunk.
            long stateMax = dataMax + (role is Role.Member or Role.EmbeddedMember ? plan.Budget.BurstBytes : 0);
            bool installs = role is Role.MemberInstallingSnapshot or Role.EmbeddedMemberInstallingSnapshot;

            // A larger store is released before the leader's is built.
            if (installs) stateMax = plan.Budget.KeptStoreBytes;
            HeapLoad full = new(stateMax, peers, installs);
            HeapLoad AnyLoad() => random.Next(2) == 0 ? full : new(random.NextInt64(stateMax), peers, installs && random.Next(2) == 0);
            HeapLoad[] loads = order switch
            {
                Order.DataFirst => [AnyLoad()],
                Order.ClientsFirst => [default, AnyLoad()],
                _ => [.. Enumerable.Range(0, 6).Select(_ => AnyLoad())],
            };

            HeapAccount account = new(plan.Budget.Heap!);
            Clients clients = new(account, step: heap / 4096);
            foreach (HeapLoad load in loads)
            {
                account.Update(load);
                account.EvictExcess();
                clients.Open(random, untilRejected: order != Order.Interleaved || random.Next(2) == 0);

                // Clients may fill their reserved shares right after an eviction, which the next round corrects.
                account.EvictExcess();
                account.Update(load);

                long sum = SumOfLimits(plan, heap, dataMax, load, account) + clients.Bytes;
                long headroom = isEmbedded ? heap / 20 : heap / 8;
                Assert.True(sum + headroom <= heap, $"Seed {seed}: the limits add up to {sum / MiB} MiB in a heap of {heap / MiB} MiB, with {load}.");
                clients.EndShortCalls();
            }
        }
    }

    [Fact]
    public void Nothing_is_evicted_unless_the_store_grows()
    {
        for (int seed = 0; seed < 50; seed++)
        {
            Random random = new(seed);
            HeapAccount account = AccountOf(SmallestHeap, new HeapLoad(random.NextInt64(216 * MiB)));
            Clients clients = new(account, step: 32 * KiB);
            clients.Open(random, untilRejected: true);
            long before = clients.Bytes;

            account.EvictExcess();

            Assert.Equal(before, clients.Bytes);
        }
    }

    [Fact]
    public void An_idle_connection_is_evicted_before_an_older_busy_one()
    {
        using Socket busy = new(SocketType.Stream, ProtocolType.Tcp), idle = new(SocketType.Stream, ProtocolType.Tcp);
        ConnectionSlots places = new(10, rankOf: socket => (socket == busy ? ConnectionWork.Request : ConnectionWork.None, 0));
        Assert.True(places.TryTake(busy) && places.TryTake(idle));

        Assert.True(places.TryEvict());

        Assert.Equal((false, true), (busy.SafeHandle.IsClosed, idle.SafeHandle.IsClosed));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_node_with_little_data_keeps_its_buffers_wide_windows_and_watch_streams(int peers)
    {
        HeapAccount account = AccountOf(SmallestHeap, new HeapLoad(StateBytes: MiB, peers));

        Assert.InRange(account.BufferFactor, 0.95, 1);
        Assert.True(account.Add(HeapUse.Windows, 36 * MiB) <= 0);
        Assert.True(account.Add(HeapUse.Streams, 4608 * 16 * KiB) <= 0);
    }

    /// <summary>The store may be above its limit, and may have grown since the other clients connected.</summary>
    [Theory]
    [InlineData(216)]
    [InlineData(260)]
    public void A_full_node_with_many_watches_still_accepts_connections_and_calls(long dataMiB)
    {
        HeapAccount account = AccountOf(SmallestHeap, default);
        _ = account.Add(HeapUse.Streams, 4608 * 16 * KiB);

        account.Update(new HeapLoad(dataMiB * MiB));

        Assert.True(account.Add(HeapUse.Connections, 8 * 32 * KiB) <= 0);
        Assert.True(account.Add(HeapUse.Calls, 16 * 16 * KiB) <= 0);
        Assert.True(account.Add(HeapUse.Streams, 16 * KiB) > 0);
    }

    private static HeapAccount AccountOf(long heap, HeapLoad load)
    {
        HeapAccount account = new(new MemoryPlan(Defaults, ownsProcess: true, heap).Budget.Heap!);
        account.Update(load);
        return account;
    }

    private static long SumOfLimits(MemoryPlan plan, long heap, long dataMax, HeapLoad load, HeapAccount account)
    {
        MemoryBudget budget = plan.Budget with { BufferFactor = account.BufferFactor };
        SnapshotPolicy snapshots = EngineSettings.ToNode(Defaults, budget).Snapshots with { ShrinkLog = budget.Shrink };
        long w = plan.PendingWriteBytes;

        long state = load.StateBytes + (load.IsInstalling ? dataMax + plan.Budget.BurstBytes : 0);
        long history = budget.HistoryBytes + Math.Max(budget.BurstBytes, budget.DeletionBytes / 2);

        // The log holds the entries that it has retained, those since the last checkpoint, and those that arrive while the next is written.
        long log = (2 * snapshots.LogBytesBeside(snapshotBytes: 0)) + budget.BurstBytesOfSave(checkpointBytes: 0);
        long caches = (budget.Shrink(budget.CacheBytes) * 3 / 2) + budget.Shrink(budget.ViewBytes);
        long queues = 5 * w;
        long buffers = (4 * w) + new ByteBudget(15 * w) { Heap = account }.BytesMax;
        long peers = load.Peers == 0 ? 0 : (2 * w) + ((load.IsInstalling ? 1 : load.Peers) * MemoryPlan.PeerWindowBytesOf(heap));
        long calls = (256 * 16 * KiB) + (account.HalfOpenCallsMax * 5 * KiB);
        return state + history + log + caches + queues + buffers + peers + calls;
    }

    /// <summary>Simulated clients that each hold a fixed number of bytes (the step). A larger heap may use a larger step, to keep the test fast.</summary>
    private sealed class Clients
    {
        private readonly Dictionary<HeapUse, long> _held = Enum.GetValues<HeapUse>().ToDictionary(use => use, _ => 0L);
        private readonly HeapAccount _account;
        private readonly long _step;

        public Clients(HeapAccount account, long step)
        {
            (_account, _step) = (account, step);
            foreach (HeapUse use in _held.Keys.Where(use => use != HeapUse.Calls))
                account.SetEvictor(use, bytes => Close(use, Math.Min(_held[use], (bytes + step - 1) / step * step)));
        }

        public long Bytes => _held.Values.Sum();

        public void Open(Random random, bool untilRejected)
        {
            HeapUse[] uses = Enum.GetValues<HeapUse>();
            random.Shuffle(uses);
            foreach (HeapUse use in uses)
            {
                for (int left = untilRejected ? int.MaxValue : random.Next(1000); left > 0; left--)
                {
                    _held[use] += _step;
                    if (_account.Add(use, _step) <= 0) continue;
                    Close(use, _step);
                    break;
                }
            }
        }

        public void EndShortCalls() => Close(HeapUse.Calls, _held[HeapUse.Calls]);

        private void Close(HeapUse use, long bytes)
        {
            _held[use] -= bytes;
            _ = _account.Add(use, -bytes);
        }
    }
}
