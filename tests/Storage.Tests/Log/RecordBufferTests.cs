using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

public sealed class RecordBufferTests
{
    [Fact]
    public void A_buffer_releases_the_memory_of_one_large_write()
    {
        const int kept = 1 << 20;
        var buffer = new RecordBuffer(kept);
        buffer.Begin(LogAddress.At(1, 512), 0, LogAddress.At(1, 512), kept + 1);
        Assert.True(buffer.Capacity > kept);
        buffer.Begin(LogAddress.At(1, 512), 0, LogAddress.At(1, 512), 1000);
        Assert.True(buffer.Capacity <= kept);
    }

    [Fact]
    public void A_drop_record_fits_in_the_open_segment_on_a_full_disk()
    {
        using var disk = new SimulatedDisk();
        using var log = new WriteAheadLog(disk, new WriteAheadLogOptions { SegmentBytes = 8192, ZeroAheadBytes = 4096 });
        log.Open(_ => { });
        long index = 0;
        try
        {
            while (true)
            {
                var batch = new PersistBatch { Ticket = index + 1 };
                batch.Add(new Entry(new LogPosition(1, index + 1), EntryKind.Command, new byte[(index * 7 % 90) + 1]));
                log.Write(batch);
                log.Sync();
                index++;
                if (index == 200) disk.CapacityBytes = disk.UsedBytes;
            }
        }
        catch (DiskFullException)
        {
            Assert.True(log.SegmentCount > 2);
        }

        log.Write(new PersistBatch { Ticket = index + 2, DropBefore = index });
        Assert.Equal(1, log.SegmentCount);
        var next = new PersistBatch { Ticket = index + 3 };
        next.Add(new Entry(new LogPosition(1, index + 1), EntryKind.Command, new byte[1000]));
        log.Write(next);
        log.Sync();
    }
}
