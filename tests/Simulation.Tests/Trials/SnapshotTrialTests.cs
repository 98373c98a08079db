using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials.Snapshots;
using DEngine.Simulation.Trials.Snapshots.Files;
using DEngine.Simulation.Trials.Snapshots.Nodes;
using DEngine.Storage.Disk;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>Each trial passes, and breaks a <see cref="Promise"/> when the engine is given something else than its model.</summary>
public sealed class SnapshotTrialTests
{
    [Fact]
    public void Files_that_are_not_deleted_are_noticed() =>
        GreenAndRed(SnapshotWorkTrial.Run, random => SnapshotWorkTrial.Run(random, disk => new KeepsSnapshots(disk)));

    [Fact]
    public void A_file_that_is_called_damaged_without_a_known_cause_is_noticed() =>
        GreenAndRed(SnapshotFileTrial.Run, random => SnapshotFileTrial.Run(random, bytes => [.. bytes.Reverse()]));

    [Fact]
    public void A_window_that_is_too_wide_is_noticed() =>
        GreenAndRed(SnapshotPaceTrial.Run, random => SnapshotPaceTrial.Run(random, policy => policy with { WindowBytes = policy.WindowBytes + 1 }));

    [Fact]
    public void A_reserve_that_is_a_byte_too_large_is_noticed() =>
        GreenAndRed(SnapshotDueTrial.Run, random => SnapshotDueTrial.Run(random, policy => policy with { ReserveBytes = policy.ReserveBytes + 1 }));

    [Fact]
    public void A_server_that_takes_a_snapshot_without_data_is_noticed() =>
        GreenAndRed(SnapshotRoleTrial.Run, random => SnapshotRoleTrial.Run(random, _ => true));

    private static void GreenAndRed(Action<DeterministicRandom> right, Action<DeterministicRandom> wrong)
    {
        static void Repeat(Action<DeterministicRandom> trial)
        {
            for (ulong seed = 1; seed <= 50; seed++) trial(new DeterministicRandom(seed));
        }

        Repeat(right);
        Assert.StartsWith("SNAP", Assert.Throws<ViolationException>(() => Repeat(wrong)).Message, StringComparison.Ordinal);
    }

    private sealed class KeepsSnapshots(IDisk disk) : IDisk
    {
        public long FreeBytes => disk.FreeBytes;

        public void Delete(string name)
        {
            if (!name.EndsWith(".snap", StringComparison.Ordinal)) disk.Delete(name);
        }

        public IDiskFile Create(string name) => disk.Create(name);

        public IDiskFile Open(string name) => disk.Open(name);

        public bool Exists(string name) => disk.Exists(name);

        public void Rename(string oldName, string newName) => disk.Rename(oldName, newName);

        public IReadOnlyList<string> List() => disk.List();

        public void SyncDirectory() => disk.SyncDirectory();

        public void Dispose() => disk.Dispose();
    }
}
