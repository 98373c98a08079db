using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Access;

/// <summary>A user may use a lease if it may write all keys of that lease.</summary>
public sealed class LeasePermissionTests
{
    private const long Id = 7;

    private static readonly StoreCommand Renewal = new StoreCommand.Renew([Id]);

    [Fact]
    public void Puts_and_renewals_cost_no_more_as_a_lease_of_two_prefixes_grows()
    {
        StoreCommand puts =
            new StoreCommand.Transact(Txn.Do(Enumerable.Range(0, 128).Select(i => Txn.Put($"services/new{i}", "v", new PutOptions { Lease = Id }))));
        foreach (StoreCommand command in (StoreCommand[])[puts, Renewal]) Assert.Equal(Comparisons(command, keys: 10), Comparisons(command, keys: 20_000));
    }

    [Fact]
    public void One_key_in_a_gap_between_the_permissions_forbids_the_lease()
    {
        var random = new DeterministicRandom(5);
        HashSet<bool> results = [];
        for (int round = 0; round < 3000; round++)
        {
            List<KeyRange> ranges = [];
            for (long i = random.Next(6); i >= 0; i--)
            {
                (byte[] start, byte[] end) = (Generate(ref random), Generate(ref random));
                KeyRange range = random.Next(6) switch
                {
                    0 => KeyRange.Key(start),
                    1 => KeyRange.From(start),
                    2 => KeyRange.Prefix(start),
                    _ => KeyRange.Between(start, end),
                };
                if (range.Contains(start)) ranges.Add(range);
            }

            List<byte[]> keys = [];
            for (long i = random.Next(7); i > 0; i--) keys.Add(Generate(ref random));
            bool expected = keys.TrueForAll(key => ranges.Exists(range => range.Contains(key)));
            Assert.Equal(expected, Writer(ranges).MayRun(Renewal.Encode().Span, LeaseOf(keys)));
            results.Add(expected);
        }

        Assert.Equal(2, results.Count);
    }

    private static byte[] Generate(ref DeterministicRandom random) =>
        random.Chance(0.5) ? [(byte)random.Next(5)] : [(byte)random.Next(5), (byte)random.Next(2)];

    private static UserPermissions Writer(IEnumerable<KeyRange> ranges) =>
        new(isRoot: false, [new StoreRole("writer", [.. ranges.Select(static keys => new KeyPermission(keys, KeyAccess.Write))])]);

    private static LeaseTable LeaseOf(IEnumerable<byte[]> keys)
    {
        LeaseTable leases = new();
        LeaseRecord lease = new(Id, 1000, 1000, IsImplicit: false);
        leases.Set(lease with { Keys = lease.Keys.Union(keys) });
        return leases;
    }

    /// <summary>Counts how often a key is compared with the start of a permission's range.</summary>
    private static int Comparisons(StoreCommand command, int keys)
    {
        using CountedBytes start = new("services/"u8.ToArray());
        UserPermissions permissions = Writer([KeyRange.Prefix("locks/"), KeyRange.Between((ReadOnlyMemory<byte>)start.Memory, "services0"u8.ToArray())]);
        LeaseTable leases = LeaseOf(Enumerable.Range(0, keys).Select(static i => $"services/{i}").Append("locks/mine").Select(Encoding.UTF8.GetBytes));
        int before = start.SpanReads;
        Assert.True(permissions.MayRun(command.Encode().Span, leases));
        Assert.True(start.SpanReads > before);
        return start.SpanReads - before;
    }

    private sealed class CountedBytes(byte[] bytes) : MemoryManager<byte>
    {
        public int SpanReads { get; private set; }

        public override Span<byte> GetSpan()
        {
            SpanReads++;
            return bytes;
        }

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
        }
    }
}
