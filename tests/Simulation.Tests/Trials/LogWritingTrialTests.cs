using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials.LogFiles;
using DEngine.Simulation.Trials.LogWriting;
using DEngine.Storage;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>Each trial passes on the engine, and fails where something that the engine does has no effect.</summary>
public sealed class LogWritingTrialTests
{
    [Fact]
    public void The_life_of_a_log_fails_if_its_directory_is_not_synced()
    {
        Green(LogLifeTrial.Run);
        Red("before its directory is synced", random => LogLifeTrial.Run(random, disk => new DeafDisk(disk, DiskOperationKind.SyncDirectory)));
    }

    [Fact]
    public void No_log_writes_an_entry_that_does_not_follow()
    {
        byte[] entry = new byte[JournalRecord.HeadBytes];
        (entry[12], entry[16]) = ((byte)JournalRole.Entry, 1);
        LogState state = new JournalRecord(1, 512, entry, new LogState()).After;
        Assert.Equal(1, state.Last);
        Assert.Throws<ViolationException>(() => new JournalRecord(1, 560, entry, state with { First = 5 }));
    }

    [Fact]
    public void The_copy_of_a_vote_fails_if_it_is_not_named_again()
    {
        Green(VoteCopyTrial.Run);
        Red("durably", random => VoteCopyTrial.Run(random, disk => new DeafDisk(disk, DiskOperationKind.Rename)));
    }

    [Fact]
    public void An_identity_fails_if_its_directory_is_not_synced()
    {
        Green(IdentityTrial.Run);
        Red("is not durable", random => IdentityTrial.Run(random, disk => new DeafDisk(disk, DiskOperationKind.SyncDirectory)));
    }

    [Fact]
    public void A_directory_fails_if_nothing_is_deleted_in_it()
    {
        Green(DirectoryPartsTrial.Run);
        Red("keeps a leftover", random => DirectoryPartsTrial.Run(random, disk => new DeafDisk(disk, DiskOperationKind.Delete)));
    }

    [Fact]
    public void The_files_of_segments_fail_if_one_that_is_gone_is_made_anew()
    {
        Green(SegmentFilesTrial.Run);
        Red("is gone, and a pass says", random => SegmentFilesTrial.Run(random, disk => new DeafDisk(disk, null) { CreatesOnOpen = true }));
    }

    [Fact]
    public void A_log_in_memory_fails_if_it_has_more_than_it_was_given()
    {
        Green(MemoryLogTrial.Run);
        Red("a log in memory", random =>
        {
            using var log = new MemoryLog();
            log.Write(new PersistBatch { DropBefore = 1 });
            MemoryLogTrial.Run(random, log);
        });
    }

    [Fact]
    public void The_books_of_a_log_fail_if_they_have_a_gap_in_the_wrong_segment()
    {
        Green(LogBooksTrial.Run);
        Red("is not said to go with", random => LogBooksTrial.Run(random, segment => segment + 1));
    }

    private static void Green(Action<DeterministicRandom> trial)
    {
        for (ulong seed = 1; seed <= 300; seed++) trial(new DeterministicRandom(seed));
    }

    private static void Red(string words, Action<DeterministicRandom> trial) => Assert.Contains(
        Enumerable.Range(1, 300),
        seed => Record.Exception(() => trial(new DeterministicRandom((ulong)seed))) is ViolationException { Message: var text }
            && text.Contains(words, StringComparison.Ordinal));

    /// <summary>Leaves out one kind of operation.</summary>
    private sealed class DeafDisk(IDisk disk, DiskOperationKind? ignored) : IDisk
    {
        /// <summary>It does not hear that a file is gone.</summary>
        public bool CreatesOnOpen { get; init; }

        public long FreeBytes => disk.FreeBytes;

        public IDiskFile Create(string name) => disk.Create(name);

        public IDiskFile Open(string name) => CreatesOnOpen && !disk.Exists(name) ? disk.Create(name) : disk.Open(name);

        public bool Exists(string name) => disk.Exists(name);

        public IReadOnlyList<string> List() => disk.List();

        public void Rename(string oldName, string newName)
        {
            if (ignored != DiskOperationKind.Rename) disk.Rename(oldName, newName);
        }

        public void Delete(string name)
        {
            if (ignored != DiskOperationKind.Delete) disk.Delete(name);
        }

        public void SyncDirectory()
        {
            if (ignored != DiskOperationKind.SyncDirectory) disk.SyncDirectory();
        }

        public void Dispose()
        {
        }
    }
}
