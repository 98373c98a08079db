using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Files;

public sealed class UnsyncedLossMarkerTests : IDisposable
{
    private readonly SimulatedDisk _disk = new();
    private readonly CountingLossMarker _machine = new();
    private readonly UnsyncedLossMarker _note;

    public UnsyncedLossMarkerTests() => _note = new UnsyncedLossMarker(_disk, _machine);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_marker_is_kept_in_memory_until_it_is_durable_on_the_disk(bool hasFailedBefore)
    {
        if (hasFailedBefore)
        {
            DiskJournal.Failing(_disk, "sync .", DiskFaultKind.IoError);
            _note.Write();
            Assert.True(_machine.IsThere);
        }

        List<bool> wasThere = [];
        _disk.Faults = new DiskJournal(_disk, _ =>
        {
            wasThere.Add(_machine.IsThere);
            return DiskFault.None;
        });
        _note.Write();
        Assert.Equal([true, true, true], wasThere);
        Assert.Equal((false, 0), (_machine.IsThere, _disk.OpenFiles));
        LogHarness.LoseEverythingUnsynced(_disk);
        Assert.True(_note.Exists);
    }

    [Fact]
    public void A_marker_is_removed_durably()
    {
        _note.Write();
        _note.Remove();
        LogHarness.LoseEverythingUnsynced(_disk);
        Assert.False(_note.Exists);
    }

    [Fact]
    public void A_marker_that_exists_only_in_memory_is_found_and_is_removed_without_changing_the_disk()
    {
        _machine.Write();
        Assert.True(_note.Exists);
        var journal = new DiskJournal(_disk);
        _note.Remove();
        Assert.Equal((false, ""), (_note.Exists, $"{journal}"));
    }

    [Fact]
    public void A_marker_that_cannot_be_deleted_on_a_full_disk_stays_for_the_next_startup()
    {
        _note.Write();
        DiskJournal.Failing(_disk, "delete", DiskFaultKind.Full);
        _note.Remove();
        Assert.True(_note.Exists);
    }

    public void Dispose() => _disk.Dispose();
}
