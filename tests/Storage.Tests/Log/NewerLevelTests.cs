using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>Tests a binary that was rolled back to an earlier version after the cluster had started to use newer features.</summary>
public sealed class NewerLevelTests
{
    [Fact]
    public void A_log_with_an_entry_of_a_newer_feature_level_is_rejected_and_left_unchanged()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 3);
            var newer = new Entry(new LogPosition(1, 4), EntryKind.Noop, default, new EntryStamp(TimeSpan.FromSeconds(9), new FeatureLevel(7, 3)));
            log.Write(LogHarness.Batch(newer));
            log.Sync();
        }

        Dictionary<string, byte[]> before = disk.Shown().ToDictionary(name => name, disk.Peek);
        var rejected = Assert.Throws<IOException>(() => LogHarness.Recover(disk));
        Assert.Contains("Install DEngine 7.3 or later", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Shown().ToDictionary(name => name, disk.Peek));
    }
}
