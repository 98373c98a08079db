using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing;

/// <summary>
/// A conformance test suite for implementations of <see cref="ILogStorage"/>, for use with any test framework. Call <see cref="RunAll"/>, or run each of the
/// <see cref="Cases"/> against a new <see cref="LogStorageFixture"/>.
/// </summary>
/// <example>
/// <code>
/// using DEngine.Core.Persistence;
/// using DEngine.Storage.Wal;
/// using DEngine.Testing;
/// using DEngine.Testing.Disk;
///
/// foreach (LogStorageCase testCase in LogStorageConformance.Cases)
/// {
///     using var fixture = new MyLogFixture();
///     if (fixture.CanCrash || !testCase.NeedsCrash) testCase.Run(fixture);
/// }
///
/// sealed class MyLogFixture : LogStorageFixture
/// {
///     private readonly SimulatedDisk _disk = new();
///
///     public override ILogStorage Create() => new WriteAheadLog(_disk);
/// }
/// </code>
/// </example>
public static partial class LogStorageConformance
{
    /// <summary>Gets all test cases of the suite, one for each requirement.</summary>
    public static IReadOnlyList<LogStorageCase> Cases { get; } =
    [
        Case("A new storage is empty and says that it is new", NewIsEmpty),
        Case("What was written is found in order of index", FindsWhatWasWritten),
        Case("A storage that has been used does not say that it is new", UsedIsNotNew),
        Case("Every entry kind and payload length comes back as it was, the empty one included", KeepsKindsAndLengths),
        Case("A payload larger than any buffer comes back whole", KeepsLargePayloads),
        Case("The latest hard state is found, with and without entries", KeepsTheLatestHardState),
        Case("A node that is recovering is so until it is written down that it is not", KeepsTheRecovery),
        Case("An empty batch changes nothing", EmptyBatchChangesNothing),
        Case("A truncated suffix does not come back", TruncationIsRemembered),
        Case("A truncation and its replacement in one batch replace the suffix", TruncationWithReplacement),
        Case("Truncation from the first index on leaves nothing but the hard state", TruncationToNothing),
        Case("A truncation behind the last entry changes nothing", TruncationAfterTheEnd),
        Case("Truncation again and again leaves the last version of every entry", RepeatedTruncation),
        Case("A log that was emptied may begin anew at a later index, behind a snapshot", RestartsAfterASnapshot),
        Case("A prefix that was dropped takes nothing else with it", DropsAPrefix),
        Case("A drop, a hard state, a truncation and entries may come in one batch", DropInOneBatch),
        Case("When everything was dropped the log goes on behind it", DropsEverything),
        Case("A drop before the first index changes nothing", DropBeforeTheStart),
        Case("Up to where entries were dropped is told, though none is left", ReportsWhatWasDropped),
        Case("A log that was cut because a snapshot took its place says so", ReportsWhatASnapshotReplaced),
        Case("When the snapshot is lost the log may begin anew before it", RestartsBeforeALostSnapshot),
        Case("A log of another data directory is refused", RejectsAnotherDirectory),
        Case("A log that does not know of the newest life is an older one", KnowsTheNewestIncarnation),
        Case("An entry that does not follow the last one is refused as a broken invariant", RejectsGaps),
        Case("A batch may be reused as soon as Write has returned", DoesNotKeepTheBatch),
        Case("Writing goes on after every reopening", ContinuesAfterReopening),
        Case("Thousands of entries in batches of every size come back", ManyEntries),
        Case("What was synced survives a crash", SyncedSurvivesACrash, needsCrash: true),
        Case("After a crash without a sync a prefix of what was written is found", UnsyncedIsAPrefix, needsCrash: true),
        Case("A truncation and its replacement survive a crash together or not at all", TruncationIsAtomic, needsCrash: true),
        Case("A term never comes back without its vote", HardStateIsAtomic, needsCrash: true),
        Case("What follows a drop is there after a crash", DropSurvivesACrash, needsCrash: true),
        Case("Writing goes on after a crash, and survives the next one", ContinuesAfterACrash, needsCrash: true),
        Case("What was found after a crash is still there after another crash", FoundStaysFound, needsCrash: true),
    ];

    /// <summary>Runs all test cases, each with a new fixture. Cases that need a crash are skipped if the fixture cannot simulate one.</summary>
    /// <param name="makeFixture">
    /// Creates a fixture. It is called once for each case, and once to read <see cref="LogStorageFixture.CanCrash"/>. The suite disposes of the fixtures.
    /// </param>
    /// <returns>The number of cases that ran.</returns>
    /// <exception cref="ConformanceException">One or more cases failed. The message lists all of them.</exception>
    public static int RunAll(Func<LogStorageFixture> makeFixture)
    {
        ArgumentNullException.ThrowIfNull(makeFixture);
        using LogStorageFixture first = makeFixture();
        bool canCrash = first.CanCrash;
        return Expect.All(from promise in Cases where canCrash || !promise.NeedsCrash select (promise.Name, (Action)(() => Run(promise))));

        void Run(LogStorageCase promise)
        {
            using LogStorageFixture fixture = makeFixture();
            promise.Run(fixture);
        }
    }

    private static LogStorageCase Case(string name, Action<StorageUnderTest> run, bool needsCrash = false)
    {
        return new LogStorageCase(name, needsCrash, fixture =>
        {
            using var storage = new StorageUnderTest(fixture);
            run(storage);
        });
    }

    private static void NewIsEmpty(StorageUnderTest log)
    {
        log.Open();
        Expect.That(log.Recovery.IsNew, "LogRecovery.IsNew must be true for a storage that has never been written to.");
        Expect.That(log.Recovery.TornBytes == 0, "LogRecovery.TornBytes must be 0 for a new storage.");
    }

    private static void FindsWhatWasWritten(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 3);
        log.Append(term: 1, count: 1);
        log.Append(term: 4, count: 5);
        log.Sync();
        log.Reopen();
        Expect.That(log.Recovery.TornBytes == 0, "LogRecovery.TornBytes must be 0 after a sync and a clean shutdown.");
    }

    private static void UsedIsNotNew(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(1, NodeId.None);
        log.Write();
        log.Sync();
        log.Reopen();
        Expect.That(!log.Recovery.IsNew, "LogRecovery.IsNew must be false after a hard state has been written.");
    }

    private static void KeepsKindsAndLengths(StorageUnderTest log)
    {
        log.Open();
        long index = 1;
        foreach (EntryKind kind in Enum.GetValues<EntryKind>())
        {
            foreach (int length in (ReadOnlySpan<int>)[0, 1, 7, 8, 9, 511, 512, 513, 4096])
            {
                log.Batch.Add(StorageUnderTest.MakeEntry(2, index++, length) with { Kind = kind });
            }
            log.Write();
        }
        log.Sync();
        log.Reopen();
    }

    private static void KeepsLargePayloads(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 1, payloadBytes: 3_000_001);
        log.Append(term: 1, count: 3);
        log.Sync();
        log.Reopen();
        log.Append(term: 1, count: 1, payloadBytes: 1_000_000);
        log.Sync();
        log.Reopen();
    }

    private static void KeepsTheRecovery(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 3);
        log.Batch.Recovery = RecoveryReason.Damaged;
        log.Write();
        log.Sync();
        log.Reopen();
        Expect.That(log.Recovery.Recovery == RecoveryReason.Damaged, $"LogRecovery.Recovery is {log.Recovery.Recovery} after a batch set it to Damaged.");
        log.Append(term: 1, count: 3);
        log.Sync();
        log.Reopen();
        Expect.That(log.Recovery.Recovery == RecoveryReason.Damaged, $"LogRecovery.Recovery is {log.Recovery.Recovery}, but must remain Damaged.");
        log.Batch.Recovery = RecoveryReason.None;
        log.Append(term: 1, count: 1);
        log.Sync();
        log.Reopen();
        Expect.That(log.Recovery.Recovery == RecoveryReason.None, $"LogRecovery.Recovery is {log.Recovery.Recovery} after a batch set it to None.");
    }

    private static void KeepsTheLatestHardState(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(1, new NodeId(3));
        log.Write();
        log.Append(term: 1, count: 2);
        log.Batch.HardState = new HardState(7, NodeId.None);
        log.Write();
        log.Batch.HardState = new HardState(7, new NodeId(uint.MaxValue));
        log.Append(term: 7, count: 2);
        log.Sync();
        log.Reopen();
        log.Append(term: 7, count: 1);
        log.Sync();
        log.Reopen();
    }

    private static void EmptyBatchChangesNothing(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 2);
        log.Write();
        log.Sync();
        log.Sync();
        log.Reopen();
    }

    private static void TruncationIsRemembered(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(2, new NodeId(1));
        log.Append(term: 2, count: 10);
        log.Batch.Truncate(6);
        log.Write();
        log.Sync();
        log.Reopen();
        log.Append(term: 3, count: 2);
        log.Sync();
        log.Reopen();
    }

    private static void TruncationWithReplacement(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 10);
        log.Batch.Truncate(4);
        log.Append(term: 2, count: 3);
        log.Sync();
        log.Reopen();
    }

    private static void TruncationToNothing(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(9, new NodeId(2));
        log.Append(term: 9, count: 4);
        log.Batch.Truncate(1);
        log.Write();
        log.Sync();
        log.Reopen();
        log.Append(term: 10, count: 1);
        log.Sync();
        log.Reopen();
    }

    private static void TruncationAfterTheEnd(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 4);
        log.Batch.Truncate(5);
        log.Append(term: 2, count: 2);
        log.Batch.Truncate(100);
        log.Write();
        log.Sync();
        log.Reopen();
    }

    private static void RepeatedTruncation(StorageUnderTest log)
    {
        log.Open();
        for (int round = 1; round <= 40; round++)
        {
            log.Append(term: 2 * round, count: 5);
            log.Batch.Truncate((round * 3) - 1);
            log.Append(term: (2 * round) + 1, count: 2);
            if (round % 3 == 0) log.Sync();
            if (round % 10 == 0)
            {
                log.Sync();
                log.Reopen();
            }
        }
    }

    private static void RestartsAfterASnapshot(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 10);
        log.Sync();
        log.Batch.Truncate(1);
        log.Batch.Add(StorageUnderTest.MakeEntry(3, 101));
        log.Batch.Add(StorageUnderTest.MakeEntry(3, 102));
        log.Write();
        log.Sync();
        log.Reopen();
        log.Append(term: 4, count: 2);
        log.Batch.Truncate(101);
        log.Write();
        log.Batch.Add(StorageUnderTest.MakeEntry(5, 201));
        log.Write();
        log.Sync();
        log.Reopen();
    }

    private static void DropsAPrefix(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 40, payloadBytes: 300);
        log.Sync();
        log.DropBefore(25);
        log.Sync();
        log.Reopen();
        log.Append(term: 2, count: 10, payloadBytes: 300);
        log.Batch.Truncate(30);
        log.Append(term: 3, count: 20, payloadBytes: 300);
        log.DropBefore(41);
        log.Append(term: 3, count: 1);
        log.Sync();
        log.Reopen();
    }

    private static void DropInOneBatch(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 20);
        log.Sync();
        log.Batch.DropBefore = 8;
        log.Batch.HardState = new HardState(2, new NodeId(4));
        log.Batch.Truncate(15);
        log.Append(term: 2, count: 3);
        log.Sync();
        log.Reopen();
    }

    private static void DropsEverything(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(3, new NodeId(1));
        log.Append(term: 3, count: 9);
        log.DropBefore(10);
        log.Append(term: 3, count: 2);
        log.Sync();
        log.Reopen();
        log.DropBefore(12);
        log.Sync();
        log.Reopen();
        log.Append(term: 4, count: 2);
        log.Sync();
        log.Reopen();
    }

    private static void DropBeforeTheStart(StorageUnderTest log)
    {
        log.Open();
        log.DropBefore(1);
        log.Append(term: 1, count: 12);
        log.DropBefore(7);
        log.DropBefore(3);
        log.Append(term: 1, count: 2);
        log.Sync();
        log.Reopen();
    }

    private static void RejectsGaps(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 3);
        var gap = new PersistBatch { Ticket = 100 };
        gap.Add(StorageUnderTest.MakeEntry(1, 5));
        Expect.Throws<InvariantViolationException>(() => log.Storage.Write(gap), "Write must reject an entry at index 5 if the log ends at index 3.");
        gap.Reset();
        gap.Add(StorageUnderTest.MakeEntry(1, 3));
        Expect.Throws<InvariantViolationException>(() => log.Storage.Write(gap), "Write must reject an entry that replaces another without a truncation.");
        log.Append(term: 1, count: 1);
        log.Sync();
        log.Reopen();
    }

    private static void DoesNotKeepTheBatch(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(1, new NodeId(1));
        log.Append(term: 1, count: 5);
        for (int i = 0; i < 5; i++) log.Batch.Add(StorageUnderTest.MakeEntry(99, 900 + i));
        log.Batch.HardState = new HardState(99, NodeId.None);
        log.Batch.Reset();
        log.Sync();
        log.Reopen();
    }

    private static void ContinuesAfterReopening(StorageUnderTest log)
    {
        log.Open();
        for (int i = 1; i <= 12; i++)
        {
            log.Append(term: i, count: i);
            log.Sync();
            log.Reopen();
        }
    }

    private static void ManyEntries(StorageUnderTest log)
    {
        log.Open();
        for (int i = 0; i < 120; i++)
        {
            log.Append(term: 1 + (i / 50), count: 1 + (i * 7 % 60), payloadBytes: i * 13 % 300);
            if (i % 4 == 0) log.Sync();
        }
        log.Sync();
        log.Reopen();
    }

    private static void SyncedSurvivesACrash(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(3, new NodeId(2));
        log.Append(term: 3, count: 7);
        log.Sync();
        List<Entry> expected = Entries(3, 1, 7);
        log.CrashAndOpen();
        log.Expect(new HardState(3, new NodeId(2)), expected);
    }

    private static void UnsyncedIsAPrefix(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 5);
        log.Sync();
        log.Append(term: 1, count: 5);
        log.Append(term: 1, count: 5);
        log.CrashAndOpen();
        Expect.That(log.Found.Count is >= 5 and <= 15, $"Expected 5 to 15 entries (5 were synced and 15 written); found {log.Found.Count}.");
        log.Expect(default, Entries(1, 1, log.Found.Count));
    }

    private static void TruncationIsAtomic(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 8);
        log.Sync();
        log.Batch.Truncate(4);
        log.Append(term: 2, count: 3);
        log.CrashAndOpen();
        if (log.Found.Count == 8) log.Expect(default, Entries(1, 1, 8));
        else
        {
            Expect.That(log.Found.Count is >= 4 and <= 6, $"Expected 8 old entries, or 3 old ones and 1 to 3 new ones; found {log.Found.Count}.");
            log.Expect(default, [.. Entries(1, 1, 3), .. Entries(2, 4, log.Found.Count - 3)]);
        }
    }

    private static void HardStateIsAtomic(StorageUnderTest log)
    {
        log.Open();
        var before = new HardState(4, new NodeId(1));
        var after = new HardState(5, new NodeId(2));
        log.Batch.HardState = before;
        log.Write();
        log.Sync();
        log.Batch.HardState = after;
        log.Write();
        log.CrashAndOpen();
        HardState found = log.Recovery.HardState;
        Expect.That(found == before || found == after, $"Expected {before} or {after}; found {found}.");
    }

    private static void DropSurvivesACrash(StorageUnderTest log)
    {
        log.Open();
        log.Batch.HardState = new HardState(2, new NodeId(5));
        log.Append(term: 2, count: 30, payloadBytes: 500);
        log.Sync();
        log.DropBefore(20);
        log.Append(term: 2, count: 5, payloadBytes: 500);
        log.Sync();
        log.CrashAndCompare();
        ExpectDropped(log, before: 20);
        log.Append(term: 3, count: 5);
        log.Sync();
        log.CrashAndCompare();
        ExpectDropped(log, before: 20);
    }

    private static void ContinuesAfterACrash(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 4);
        log.Sync();
        log.Append(term: 1, count: 4);
        for (int round = 2; round <= 6; round++)
        {
            log.CrashAndOpen();
            var expected = new List<Entry>(log.Found);
            log.Batch.Add(StorageUnderTest.MakeEntry(round, expected.Count + 1, payloadBytes: 5 * round));
            expected.Add(log.Batch.Entries[0]);
            log.Write();
            log.Sync();
            log.CrashAndOpen();
            log.Expect(default, expected);
            log.Batch.Add(StorageUnderTest.MakeEntry(round, expected.Count + 1));
            log.Write();
        }
    }

    private static void FoundStaysFound(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 4);
        log.Sync();
        log.Append(term: 1, count: 9, payloadBytes: 700);
        log.CrashAndOpen();
        var found = new List<Entry>(log.Found);
        log.CrashAndOpen();
        log.Expect(default, found);
    }

    private static List<Entry> Entries(long term, long first, int count)
    {
        var entries = new List<Entry>(count);
        for (int i = 0; i < count; i++) entries.Add(StorageUnderTest.MakeEntry(term, first + i));
        return entries;
    }
}
