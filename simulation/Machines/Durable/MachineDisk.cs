using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using DEngine.Core.StateMachine.Durable;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Machines.Durable;

/// <summary>What can happen to the files of a durable state machine while its node is down.</summary>
internal enum FileFault
{
    Lost,

    /// <summary>The files are replaced by a copy from an earlier start.</summary>
    Stale,

    /// <summary>The files are replaced by those of another node.</summary>
    Foreign,
    FlippedBit,

    /// <summary>A receipt or the state has changed in a way that the state machine's own checksums do not reveal.</summary>
    Undetected,
}

/// <summary>
/// The disk of one node's durable state machines. Each of their directories is one file on a <see cref="SimulatedDisk"/>, so a power loss drops or tears its
/// writes independently of the log's.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A simulated disk holds only memory.")]
internal sealed class MachineDisk
{
    private const string MarkSuffix = ".referenced";

    /// <summary>The contents of the files at an earlier start.</summary>
    private Dictionary<string, byte[]> _earlier = [];

    /// <summary>The directories that are marked on disk because their sync has failed.</summary>
    private HashSet<string> _syncFailed = [];

    public SimulatedDisk Files { get; private init; } = new();

    /// <summary>The directories that have suffered a <see cref="FileFault"/>, including those that were lost.</summary>
    public HashSet<string> Faulted { get; private init; } = [];

    /// <summary>The directories in which a write or a sync was made to fail. That leaves their files intact.</summary>
    public HashSet<string> Failed { get; private init; } = [];

    /// <summary>Whether a sync was made to fail for a reason other than a full disk. The engine then no longer trusts the files.</summary>
    public bool HasFailedSync { get; set; }

    /// <summary>The directories that an operator has adopted although they did not match the log. The model does not know their state.</summary>
    public HashSet<string> Unmatched { get; private init; } = [];

    /// <summary>
    /// The directory and the number of its newest receipt (the engine's record of what was applied) at each sync or capture. Any of these may have been
    /// for a checkpoint.
    /// </summary>
    public List<(string Directory, long Receipt)> Saves { get; private init; } = [];

    /// <summary>The names of the directories, in ordinal order.</summary>
    public string[] Directories => [.. Files.Shown().Where(static name => !name.EndsWith(MarkSuffix, StringComparison.Ordinal))];

    public static string NameOf(string machine, ulong directory) => $"{machine}-{directory:x16}";

    public MachineDisk Copy()
    {
        SimulatedDisk files = Files.Copy();
        files.ProcessCrash();
        return new MachineDisk
        {
            Files = files,
            Faulted = [.. Faulted],
            Failed = [.. Failed],
            HasFailedSync = HasFailedSync,
            Unmatched = [.. Unmatched],
            Saves = [.. Saves],
            _syncFailed = [.. _syncFailed],
        };
    }

    public bool IsReferenced(string directory) => Files.Exists(directory + MarkSuffix);

    public IEnumerable<string> DirectoriesOf(string machine) => Directories.Where(name => name.StartsWith($"{machine}-", StringComparison.Ordinal));

    /// <summary>Remembers the files for a later <see cref="FileFault.Stale"/>.</summary>
    public void KeepCopy() => _earlier = Directories.ToDictionary(name => name, Files.Peek);

    /// <param name="fault">What happens to every directory.</param>
    /// <param name="other">The disk of another node.</param>
    /// <param name="random">Chooses the bit to flip.</param>
    /// <param name="hasDigests">Whether all the state machines provide a digest of their state.</param>
    public void InjectFault(FileFault fault, MachineDisk other, ref DeterministicRandom random, bool hasDigests = false)
    {
        foreach (string name in Directories)
        {
            Faulted.Add(name);
            int length = Files.Peek(name).Length;
            if (fault == FileFault.Lost) Files.Lose(name);
            else if (fault == FileFault.Stale) Replace(name, _earlier.GetValueOrDefault(name, []));
            else if (fault == FileFault.Foreign) Replace(name, other.Directories is [var foreign, ..] ? other.Files.Peek(foreign) : []);
            else if (fault == FileFault.Undetected) Replace(name, DurableMachine.Falsify(Files.Peek(name), hasDigests, ref random));
            else if (length > 0) Files.FlipBit(name, random.Next(length), (int)random.Next(8));
        }
    }

    /// <summary>Returns a state machine's directories as a new process finds them.</summary>
    /// <param name="machine">The name of the state machine.</param>
    /// <param name="random">Provides the IDs of new directories.</param>
    /// <param name="failsDeletion">Decides whether an attempt to delete a directory fails.</param>
    public IStateDirectories Open(string machine, DeterministicRandom random, Func<bool>? failsDeletion = null) =>
        new StateDirectories(this, machine, random, failsDeletion);

    private void Replace(string name, byte[] bytes)
    {
        using IDiskFile file = Files.Open(name);
        file.SetLength(0);
        file.Write(0, bytes);
        file.Sync();
    }

    private sealed class StateDirectories(MachineDisk disk, string machine, DeterministicRandom random, Func<bool>? failsDeletion) : IStateDirectories
    {
        private DeterministicRandom _random = random;
        private StateDirectory[] _directories =
        [
            .. disk.DirectoriesOf(machine).Select(name => new StateDirectory(IdOf(name), name)
            {
                IsReferenced = disk.IsReferenced(name),
                Corruption = disk._syncFailed.Contains(name) ? StateDirectory.EarlierSyncFailure(name) : null,
            }),
        ];

        public IReadOnlyList<StateDirectory> List() => _directories;

        public StateDirectory Create()
        {
            ulong id = _random.NextUInt64();
            var directory = new StateDirectory(id, NameOf(machine, id)) { IsBeingFilled = true };
            disk.Files.Create(directory.Path).Dispose();
            _directories = [.. _directories, directory];
            return directory;
        }

        public void Sync(StateDirectory directory)
        {
            if (!disk.IsReferenced(directory.Path)) disk.Files.Create(directory.Path + MarkSuffix).Dispose();
            disk.Files.SyncDirectory();
        }

        public void SetSyncFailed(StateDirectory directory, bool hasFailed)
        {
            if (hasFailed) disk._syncFailed.Add(directory.Path);
            else disk._syncFailed.Remove(directory.Path);
        }

        public void Delete(StateDirectory directory)
        {
            if (failsDeletion?.Invoke() == true) throw new IOException($"{DurableMachine.Injected} a file is in use.");
            disk.Files.Delete(directory.Path + MarkSuffix);
            disk.Files.Delete(directory.Path);
            _directories = [.. _directories.Where(other => other != directory)];
        }

        private static ulong IdOf(string name) => ulong.Parse(name.AsSpan(^16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
    }
}
