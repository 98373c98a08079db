using System.Diagnostics;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;
using FsCheck.Xunit;

namespace DEngine.Storage.Tests.Disk;

/// <summary>Tests the real disk, and that the simulated disk behaves the same as long as there are no faults.</summary>
public sealed class RealDiskTests
{
    [Fact]
    public void A_directory_can_be_opened_by_only_one_owner_at_a_time()
    {
        using var directory = new TemporaryDirectory();
        using (new RealDisk(directory.Path))
        {
            var error = Assert.Throws<IOException>(() => new RealDisk(directory.Path));
            Assert.Contains("in use", error.Message, StringComparison.Ordinal);
            Assert.Contains(directory.Path, error.Message, StringComparison.Ordinal);
        }
        using var next = new RealDisk(directory.Path);
        Assert.Empty(next.List());
    }

    [Fact]
    public void A_missing_directory_is_created()
    {
        using var directory = new TemporaryDirectory();
        using var disk = new RealDisk(Path.Combine(directory.Path, "one", "two"));
        disk.Create("a").Dispose();
        disk.SyncDirectory();
        Assert.Equal(["a"], disk.List());
        Assert.True(disk.FreeBytes > 0);
    }

    [Fact]
    public void New_files_and_directories_are_accessible_only_to_their_user()
    {
        if (OperatingSystem.IsWindows()) return;
        using var directory = new TemporaryDirectory();
        string one = Path.Combine(directory.Path, "one"), two = Path.Combine(one, "two");
        using var disk = new RealDisk(two);
        disk.Create("a").Dispose();
        const UnixFileMode ofFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        Assert.Equal(ofFile | UnixFileMode.UserExecute, File.GetUnixFileMode(one));
        Assert.Equal(ofFile | UnixFileMode.UserExecute, File.GetUnixFileMode(two));
        Assert.Equal(ofFile, File.GetUnixFileMode(Path.Combine(two, "a")));
        Assert.Equal(ofFile, File.GetUnixFileMode(Path.Combine(two, RealDisk.LockName)));
    }

    [Fact]
    public void A_directory_that_cannot_be_locked_for_another_reason_is_not_reported_as_in_use()
    {
        if (OperatingSystem.IsWindows()) return;
        using var directory = new TemporaryDirectory();
        File.CreateSymbolicLink(Path.Combine(directory.Path, RealDisk.LockName), RealDisk.LockName);
        var error = Assert.Throws<IOException>(() => new RealDisk(directory.Path));
        Assert.DoesNotContain("in use", error.Message, StringComparison.Ordinal);
        Assert.Matches("the lock file .+ cannot be opened", error.Message);
    }

    [Fact]
    public void A_directory_that_is_removed_or_replaced_while_open_is_detected()
    {
        if (OperatingSystem.IsWindows()) return;
        using var directory = new TemporaryDirectory();
        string data = Path.Combine(directory.Path, "data"), aside = Path.Combine(directory.Path, "aside");
        using var disk = new RealDisk(data);
        Assert.Null(disk.FindFault());
        Directory.Move(data, aside);
        Assert.Equal("no longer exists", disk.FindFault());
        Directory.CreateDirectory(data);
        Assert.Equal("no longer exists", disk.FindFault());
        File.WriteAllText(Path.Combine(data, RealDisk.LockName), $"{Environment.ProcessId} {Environment.MachineName}\n");
        Assert.Equal("has been replaced by another directory", disk.FindFault());
        Directory.Delete(data, recursive: true);
        Directory.Move(aside, data);
        Assert.Null(disk.FindFault());
    }

    /// <summary>A child process has a copy of every file descriptor until it calls exec, and a lock belongs to all copies.</summary>
    [Fact]
    public async Task A_directory_is_unlocked_immediately_even_while_the_application_starts_child_processes()
    {
        if (OperatingSystem.IsWindows()) return;
        using var directory = new TemporaryDirectory();
        Task starting = Task.Factory.StartNew(StartPrograms, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        Exception? rejection;
        do rejection = Record.Exception(() => new RealDisk(directory.Path).Dispose());
        while (rejection is null && !starting.IsCompleted);
        await starting;
        Assert.Null(rejection);

        static void StartPrograms()
        {
            for (int i = 0; i < 200; i++)
            {
                using Process child = Process.Start("true");
                child.WaitForExit();
            }
        }
    }

    /// <summary>An operator who reads "in use" may delete the file that the message names.</summary>
    [Fact]
    public void A_directory_stays_locked_when_its_lock_file_is_deleted()
    {
        if (OperatingSystem.IsWindows()) return;
        using var directory = new TemporaryDirectory();
        using var disk = new RealDisk(directory.Path);
        File.Delete(Path.Combine(directory.Path, RealDisk.LockName));
        Assert.Contains("in use", Assert.Throws<IOException>(() => new RealDisk(directory.Path)).Message, StringComparison.Ordinal);
        Assert.Null(disk.FindFault());
    }

    [Fact]
    public void A_full_device_is_reported_as_full()
    {
        if (!OperatingSystem.IsLinux()) return;
        using var directory = new TemporaryDirectory();
        File.CreateSymbolicLink(Path.Combine(directory.Path, "full"), "/dev/full");
        using var disk = new RealDisk(directory.Path);
        using IDiskFile file = disk.Open("full");
        Assert.Throws<DiskFullException>(() => file.Write(0, new byte[100]));
    }

    [Fact]
    public void File_names_that_are_paths_or_empty_are_rejected()
    {
        using var directory = new TemporaryDirectory();
        using var disk = new RealDisk(directory.Path);
        Assert.Throws<InvariantViolationException>(() => disk.Create("../a"));
        Assert.Throws<InvariantViolationException>(() => disk.Create("a/b"));
        Assert.Throws<InvariantViolationException>(() => disk.Create(""));
        Assert.Throws<FileNotFoundException>(() => disk.Open("a"));
        disk.Create("a").Dispose();
        Assert.Throws<IOException>(() => disk.Create("a"));
    }

    /// <summary>
    /// Simulates a process that ends in the middle of its work, without closing or syncing the log. Data that reached the OS is still there.
    /// </summary>
    [Fact]
    public void Written_entries_survive_a_process_crash_without_a_sync()
    {
        using var directory = new TemporaryDirectory();
        var disk = new RealDisk(directory.Path);
        WriteAheadLog log = LogHarness.Open(disk);
        for (int i = 1; i <= 100; i++) log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, i)));
        disk.Dispose();
        using (var next = new RealDisk(directory.Path)) Assert.Equal(100, LogHarness.Recover(next).Entries.Count);
        log.Dispose();
    }

    [Fact]
    public void Writing_and_syncing_allocates_nothing_in_the_steady_state()
    {
        using var directory = new TemporaryDirectory();
        using var disk = new RealDisk(directory.Path);
        using WriteAheadLog log = LogHarness.Open(disk, new WriteAheadLogOptions { SegmentBytes = 8 << 20 });
        var batch = new PersistBatch();
        byte[] payload = new byte[256];
        long index = 0;
        for (int i = 0; i < 50; i++) WriteOne();

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 300; i++) WriteOne();
        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);

        void WriteOne()
        {
            batch.Reset();
            batch.Ticket = index;
            batch.HardState = new HardState(index, NodeId.None);
            for (int i = 0; i < 4; i++) batch.Add(new Entry(new LogPosition(1, ++index), EntryKind.Command, payload));
            log.Write(batch);
            log.Sync();
        }
    }

    [Property(MaxTest = 40)]
    public void In_memory_disks_behave_like_a_real_disk(ushort[] codes)
    {
        using var directory = new TemporaryDirectory();
        using var real = new RealDisk(directory.Path);
        string seen = Play(real, codes);
        Assert.Equal(seen, Play(new SimulatedDisk(), codes));
        Assert.Equal(seen, Play(new MemoryDisk(), codes));
    }

    [Fact]
    public void Truncated_bytes_read_as_zeros_when_the_file_grows_again()
    {
        using var directory = new TemporaryDirectory();
        using var real = new RealDisk(directory.Path);
        foreach (IDisk disk in new IDisk[] { real, new SimulatedDisk(), new MemoryDisk() })
        {
            using IDiskFile file = disk.Create("a");
            file.Write(0, [1, 2, 3, 4]);
            file.SetLength(1);
            file.Write(3, [5]);
            byte[] found = new byte[8];
            Assert.Equal(4, file.Read(0, found));
            Assert.Equal([1, 0, 0, 5], found[..4]);
        }
    }

    /// <summary>Runs one operation on one of three files for each number, and returns everything that was observed.</summary>
    private static string Play(IDisk disk, ushort[] codes)
    {
        var seen = new List<string>();
        foreach (ushort code in codes)
        {
            string name = $"f{code % 3}", other = $"f{code / 3 % 3}";
            int argument = code / 9;
            if (!disk.Exists(name)) disk.Create(name).Dispose();
            using IDiskFile file = disk.Open(name);
            switch (argument % 5)
            {
                case 0:
                    byte[] bytes = new byte[argument % 7000];
                    bytes.AsSpan().Fill((byte)argument);
                    file.Write(argument * 3 % 5000, bytes);
                    break;
                case 1:
                    file.SetLength(argument % 9000);
                    break;
                case 2:
                    disk.Rename(name, other);
                    break;
                case 3:
                    disk.Delete(other);
                    break;
                default:
                    file.Sync();
                    disk.SyncDirectory();
                    break;
            }
            byte[] buffer = new byte[argument % 3000];
            int count = file.Read(argument, buffer);
            seen.Add($"{string.Join(',', disk.List())} {file.Length} {Convert.ToHexString(buffer, 0, count)}");
        }
        return string.Join('\n', seen);
    }
}
