using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Files;

public sealed class UnsyncedLossMarkerTests : IDisposable
{
    private readonly SimulatedDisk _disk = new();
    private readonly CountingLossMarker _machine = new();
    private readonly UnsyncedLossMarker _marker;

    public UnsyncedLossMarkerTests() => _marker = new UnsyncedLossMarker(_disk, _machine);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_marker_is_kept_in_memory_until_it_is_durable_on_the_disk(bool hasFailedBefore)
    {
        if (hasFailedBefore)
        {
            DiskJournal.Failing(_disk, "sync .", DiskFaultKind.IoError);
            _marker.Write();
            Assert.True(_machine.IsThere);
        }

        List<bool> wasThere = [];
        _disk.Faults = new DiskJournal(_disk, _ =>
        {
            wasThere.Add(_machine.IsThere);
            return DiskFault.None;
        });
        _marker.Write();
        Assert.Equal([true, true, true], wasThere);
        Assert.Equal((false, 0), (_machine.IsThere, _disk.OpenFiles));
        LogHarness.LoseEverythingUnsynced(_disk);
        Assert.True(_marker.Exists);
    }

    [Fact]
    public void A_marker_is_removed_durably()
    {
        _marker.Write();
        _marker.Remove();
        LogHarness.LoseEverythingUnsynced(_disk);
        Assert.False(_marker.Exists);
    }

    [Fact]
    public void A_marker_that_exists_only_in_memory_is_found_and_is_removed_without_changing_the_disk()
    {
        _machine.Write();
        Assert.True(_marker.Exists);
        var journal = new DiskJournal(_disk);
        _marker.Remove();
        Assert.Equal((false, ""), (_marker.Exists, $"{journal}"));
    }

    [Fact]
    public void A_marker_that_cannot_be_deleted_on_a_full_disk_stays_for_the_next_startup()
    {
        _marker.Write();
        DiskJournal.Failing(_disk, "delete", DiskFaultKind.Full);
        _marker.Remove();
        Assert.True(_marker.Exists);
    }

    public void Dispose() => _disk.Dispose();
}
