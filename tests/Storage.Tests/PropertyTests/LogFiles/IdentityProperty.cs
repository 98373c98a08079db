using System.Text;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Tests.PropertyTests.LogWriting;
using DEngine.Testing.Disk;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogFiles;

/// <summary>
/// Runs startups on one directory's identity file, with faults at any operation, with and without a log, and with corrupted or forged copies.
/// This class reads and writes the file according to docs/internals/wal-format.md.
/// </summary>
internal sealed class IdentityProperty : IDisposable
{
    private const int CopyBytes = 512, StartsAt = 12, IdentityAt = 16, NonceAt = 24, LengthAt = 28, PastAt = 288, ProtectsAt = 500, InLogAt = 504;
    private const string File = "identity", AgainFile = "identity.again", NewFile = "identity.new";

    private readonly SimulatedDisk _disk;
    private readonly RandomDiskFaults _faults;
    private readonly DirectoryOwner _owner;
    private DeterministicRandom _random;

    /// <summary>The offset at which any process has written the file since its last sync.</summary>
    private long? _unsyncedAt;
    private (int Changes, int Faults, bool IsNewFileRefused) _call;

    private IdentityProperty(DeterministicRandom random)
    {
        _random = random;
        _faults = new RandomDiskFaults(_random.NextUInt64()) { FullShare = 0.3, Watcher = Watch };
        _disk = new SimulatedDisk(_faults);
        _owner = new DirectoryOwner(new string('c', _random.Chance(0.2) ? DirectoryOwner.ClusterBytesMax : (int)_random.Next(9)), new NodeId(3));
    }

    public static void Run(DeterministicRandom random)
    {
        using var test = new IdentityProperty(random);
        for (int incarnation = 0; incarnation < 8; incarnation++) test.RunIncarnation();
    }

    public void Dispose() => _disk.Dispose();

    private static XunitException Broken(string what) => new($"the identity of a directory {what}");

    private static uint U32(byte[] copy, int at) => BitConverter.ToUInt32(copy, at);

    private static ulong IdentityOf(byte[] copy) => BitConverter.ToUInt64(copy, IdentityAt);

    private static byte[] Sealed(byte[] copy)
    {
        BitConverter.TryWriteBytes(copy.AsSpan(508), Crc32C.Compute(copy.AsSpan(0, 508)));
        return copy;
    }

    private static byte[] With(byte[] copy, int at, uint value)
    {
        byte[] changed = [.. copy];
        BitConverter.TryWriteBytes(changed.AsSpan(at), value);
        return Sealed(changed);
    }

    private void Watch(DiskOperation operation, DiskFaultKind fault)
    {
        _call.Changes++;
        if (fault != DiskFaultKind.None)
        {
            _call.Faults++;
            _call.IsNewFileRefused = operation is { File: NewFile, Kind: DiskOperationKind.Write or DiskOperationKind.Sync };
        }

        if (operation.File != File) return;
        if (operation.Kind == DiskOperationKind.Sync && fault is DiskFaultKind.None or DiskFaultKind.CrashAfter) _unsyncedAt = null;
        if (operation.Kind != DiskOperationKind.Write) return;
        if ((_unsyncedAt ??= operation.Offset) != operation.Offset) throw Broken("is written in one copy while the other one is not synced");
    }

    private void RunIncarnation()
    {
        _faults.Chance = 0;
        if (_disk.Exists(File) && _random.Chance(0.3)) InjectFault();
        _faults.Chance = _random.Next(2) * 0.1;
        byte[][] copies = ReadCopies();
        bool hasLog = _random.Chance(copies.Length > 0 ? 0.85 : 0.1), isOwn = _random.Chance(0.95);
        (ulong generated, uint nonce) = (_random.NextUInt64() | 1, (uint)_random.Between(1, uint.MaxValue));
        DirectoryLife incarnation = default;
        (DirectoryOwner owner, bool isOnlyVoter) = (isOwn ? _owner : _owner with { Node = new NodeId(4) }, _random.Chance(0.3));
        Exception? error = Call(() => incarnation = DirectoryIdentity.Begin(_disk, owner, hasLog, () => generated, nonce, isOnlyVoter));
        bool isUnknown = hasLog && (copies.Length == 0 || IdentityOf(copies[0]) != IdentityOf(copies[^1]));
        if (isUnknown || (copies.Length > 0 && !isOwn))
        {
            if (_call.Changes > 0 || (isUnknown ? error is not StorageDamagedException : error is not WrongDirectoryException))
                throw Broken($"is {(isUnknown ? "not known" : "another node's")}, and is not refused as it is");
        }
        else if (isOnlyVoter && !hasLog && copies.MaxBy(copy => U32(copy, StartsAt)) is { } newer && U32(newer, InLogAt) > 0)
        {
            if (_call.Changes > 0 || error is not StorageDamagedException) throw Broken("knows of a log that is gone, and its only voter is not refused");
        }
        else if (!isOwn)
        {
            _disk.Erase();
            _unsyncedAt = null;
        }
        else if (IsDone(error))
        {
            // If both copies have the same startup count, either may be used.
            uint starts = hasLog ? copies.Max(copy => U32(copy, StartsAt)) : 0;
            byte[][] choices = hasLog ? Array.FindAll(copies, copy => U32(copy, StartsAt) == starts) : [NewCopy(generated)];
            byte[] before = Array.Find(choices, copy => (U32(copy, InLogAt), U32(copy, ProtectsAt)) == (incarnation.InLog, incarnation.ProtectedMs))
                ?? choices[0];
            CheckIncarnation(incarnation, before, nonce, isRepaired: copies.Length == 1);
        }

        _disk.ProcessCrash();
        if (_random.Chance(0.6)) return;
        _disk.PowerLoss(ref _random, PowerLossPolicy.Shuffle);
        _unsyncedAt = null;
    }

    private void CheckIncarnation(DirectoryLife incarnation, byte[] before, uint nonce, bool isRepaired)
    {
        byte[] due = [.. before];
        before.AsSpan(PastAt, PastLives.Bytes - 4).CopyTo(due.AsSpan(PastAt + 4));
        uint starts = U32(before, StartsAt) + 1;
        due = With(With(With(due, PastAt, U32(before, NonceAt)), StartsAt, starts), NonceAt, nonce);
        var reported = new DirectoryLife(
            new NodeIdentity(IdentityOf(due)), new Incarnation(starts, nonce), PastLives.Read(due.AsSpan(PastAt)), U32(due, InLogAt), isRepaired,
            U32(due, ProtectsAt));
        if (incarnation != reported) throw Broken($"begins {incarnation}; it is to begin {reported}");
        CheckDurable(due);
        for (long left = _random.Next(3); left > 0; left--)
        {
            uint protects = (uint)_random.Next(3);
            byte[] next = With(With(due, InLogAt, starts), ProtectsAt, protects);
            if (!IsDone(Call(() => DirectoryIdentity.OnLogOpened(_disk, protects)))) return;
            if (_call.Changes > 0 && next.AsSpan().SequenceEqual(due)) throw Broken("is written although nothing has changed");
            CheckDurable(due = next);
        }
    }

    private void CheckDurable(byte[] copy)
    {
        using SimulatedDisk after = _disk.Copy();
        after.PowerLoss(ref _random, PowerLossPolicy.LoseEverything);
        if (!after.Exists(File) || !after.Peek(File).AsSpan().SequenceEqual([.. copy, .. copy])) throw Broken("is not durable in both copies as it was told");
    }

    private Exception? Call(Action call)
    {
        _call = default;
        try
        {
            call();
            return null;
        }
        catch (Exception error) when (error is IOException or SimulatedCrashException)
        {
            return error;
        }
    }

    private bool IsDone(Exception? error)
    {
        if (error is null != (_call.Faults == 0)) throw Broken($"meets {_call.Faults} faults, and ends with \"{error?.Message}\"");
        if (error is DiskFullException && _call.IsNewFileRefused && _disk.Exists(NewFile)) throw Broken("finds no room, and leaves a part of its file");
        return error is null;
    }

    private byte[] NewCopy(ulong identity)
    {
        byte[] copy = new byte[CopyBytes];
        "DENGIID2"u8.CopyTo(copy);
        BitConverter.TryWriteBytes(copy.AsSpan(8), _owner.Node.Value);
        BitConverter.TryWriteBytes(copy.AsSpan(IdentityAt), identity);
        BitConverter.TryWriteBytes(copy.AsSpan(LengthAt), Encoding.UTF8.GetBytes(_owner.Cluster, copy.AsSpan(32)));
        return copy;
    }

    /// <returns>The copies that are valid.</returns>
    private byte[][] ReadCopies()
    {
        byte[] bytes = new byte[2 * CopyBytes];
        _disk.Peek(_disk.Exists(File) ? File : AgainFile, 0, bytes);
        return [.. bytes.Chunk(CopyBytes).Where(copy =>
            copy.AsSpan().StartsWith("DENGIID2"u8) && U32(copy, LengthAt) <= DirectoryOwner.ClusterBytesMax && Sealed([.. copy]).AsSpan().SequenceEqual(copy))];
    }

    private void InjectFault()
    {
        int at = (int)_random.Next(2) * CopyBytes;
        byte[] copy = new byte[CopyBytes];
        _disk.Peek(File, at, copy);
        long roll = _random.Next(6);
        if (roll == 0) copy[_random.Next(CopyBytes)] ^= 1;
        if (roll == 1) copy = With(copy, 4, 0);
        if (roll == 2) copy = With(copy, LengthAt, _random.Chance(0.5) ? DirectoryOwner.ClusterBytesMax + 1 : uint.MaxValue);
        if (roll >= 3) copy = With(With(NewCopy(_random.NextUInt64() | 1), StartsAt, 1), NonceAt, 1);

        // A file with the temporary name counts only if there is none with the final name.
        using IDiskFile file = roll == 5 && !_disk.Exists(AgainFile) ? _disk.Create(AgainFile) : _disk.Open(File);
        using (IDiskFile own = _disk.Open(File)) own.Sync();
        file.Write(at, copy);
        file.Sync();
    }
}
