using System.IO.Hashing;
using System.Text;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.Tests.PropertyTests.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Model;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// Applies arbitrary entries, including malformed ones, to a store that is occasionally replaced by its snapshot. Replies, scans and pieces must
/// match the model. Digests and session ids must follow docs/internals/snapshot-format.md, since nodes of different versions must agree on them.
/// </summary>
internal sealed class ApplierProperty
{
    private const int Steps = 40;

    private readonly TestDice _dice;
    private readonly SessionOptions _options;
    private readonly int _pieceBytes;
    private readonly StoreModel _records = new();
    private readonly SessionModel _sessions;
    private readonly List<ulong> _ids = [0];
    private KeyValueStore _store;
    private Applier _applier;
    private byte[] _command = [];
    private LogPosition _last = new(1, 0);
    private TimeSpan _time;
    private ulong _branch, _chain;

    private ApplierProperty(TestDice dice)
    {
        (_dice, _pieceBytes) = (dice, dice.OneOf(1, 34, 35, 69, 70, 4096));
        _options = new SessionOptions { SessionsMax = dice.Between(1, 3), RememberedRepliesMax = dice.Between(1, 9), PieceBytes = dice.OneOf(1, 4096) };
        _sessions = new SessionModel(_records, _options.SessionsMax, _options.RememberedRepliesMax);
        _applier = NewApplier(_options, out _store);
    }

    public static void Run(DeterministicRandom random) => new ApplierProperty(new TestDice(random)).Drive();

    public void Drive()
    {
        for (int step = 0; step < Steps; step++)
        {
            (object records, ulong whole) = (_records.Records, _store.ComputeDigest());
            Apply();
            if (records == _records.Records != (whole == _store.ComputeDigest())) throw Wrong("the digest of the whole store does not follow its records");
            _applier.Publish();
            if (_dice.OneIn(3)) Scan();
            if (_dice.OneIn(15)) Replace();
        }

        if (_dice.OneIn(4)) SpoilMemory();
        else if (_dice.OneIn(2)) OfferUnfitSessions();
        else LoseData();
    }

    private static ulong Hash(params ReadOnlySpan<byte[]> parts)
    {
        ulong hash = 0;
        foreach (byte[] part in parts) hash = XxHash3.HashToUInt64(part, (long)hash);
        return hash;
    }

    private static byte[] Number(long number) => BitConverter.GetBytes(number);

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    private static List<(SnapshotSection Section, byte[] Bytes)> PiecesOf(SnapshotCapture capture)
    {
        using (capture)
        {
            var writer = new StrictWriter();
            List<(SnapshotSection, byte[])> pieces = [];
            while (capture.WriteNext(writer, out SnapshotSection section)) pieces.Add((section, writer.Take()));
            return pieces;
        }
    }

    /// <summary>Restores an applier from another applier's snapshot.</summary>
    public static void Restore(Applier applier, SnapshotCapture capture)
    {
        SnapshotRestore restore = applier.BeginRestore();
        foreach ((SnapshotSection section, byte[] piece) in PiecesOf(capture)) restore.Read(section, piece);
        applier.Restore(restore, capture.Last);
    }

    private Applier NewApplier(SessionOptions options, out KeyValueStore store) =>
        new(store = new KeyValueStore(_pieceBytes, new NodeFill(4)), options, digestSpacing: 4);

    private void Apply()
    {
        EntryKind kind =
            _dice.OneIn(5) ? _dice.OneOf(EntryKind.RegisterSession, EntryKind.RegisterSession, EntryKind.Membership, EntryKind.Noop) : EntryKind.Command;
        if (kind == EntryKind.Membership) _branch = (ulong)_dice.Below(1000);
        byte[] payload = kind switch
        {
            EntryKind.Command => GenerateEnvelope(),
            EntryKind.Membership =>
                new PlainMembers([new Member(new NodeId(1), MembershipRole.Voter)], new HistoryId(0, 1, _branch), default, [], []).ToBytes(),
            _ => [],
        };
        _last = new LogPosition(_last.Term + (_dice.OneIn(8) ? 1 : 0), _last.Index + 1);
        var stamp = new EntryStamp(TimeSpan.FromMilliseconds(_last.Index + _dice.Below(4)), default);
        if (stamp.Time > _time) _time = stamp.Time;
        ApplyStatus status = _applier.Apply(new Entry(_last, kind, payload, stamp), out ReadOnlySpan<byte> reply);
        if (kind == EntryKind.RegisterSession) _ids.Add(Hash(Number((long)_branch), Number(_last.Term), Number(_last.Index)));
        ModelOutcome expected = kind switch
        {
            EntryKind.Command => _sessions.Apply(_last.Index, payload),
            EntryKind.RegisterSession => _sessions.Open(_last.Index, Number((long)_ids[^1])),
            _ => new(ModelOutcome.Applied, []),
        };
        if (status.ToString() != expected.Status || !reply.SequenceEqual(expected.Reply))
            throw Wrong($"{kind} {Convert.ToHexString(payload)} is {status} {Convert.ToHexString(reply)}, and should be {expected}");
        ulong state = 0;
        foreach (ModelRecord record in _records.Records.Values)
            state += Hash(Bytes(record.Key), Bytes(record.Value), Number(record.Created), Number(record.Modified), Number(record.Version));
        _chain = Hash(
            Number((long)_chain), Number(_last.Term), Number(_last.Index), Number(_time.Ticks),
            Number(((long)kind << 8) + (long)status), payload, expected.Reply,
            Number((long)state));
        if (_applier.Digest != _chain) throw Wrong("the digest of what is applied is not computed as documented");
    }

    /// <summary>Generates an envelope, often with the previous command or one that differs from it in one bit.</summary>
    private byte[] GenerateEnvelope()
    {
        byte[] key = _dice.Bytes(1, 3);
        _command = _dice.Below(12) switch
        {
            0 => _dice.Bytes(0, 7),
            1 or 2 => [2, .. key],
            < 7 when _command.Length > 0 => [.. _command],
            _ => [1, (byte)key.Length, 0, 0, 0, .. key, .. _dice.Bytes(0, 5)],
        };
        if (_command.Length > 5 && _dice.OneIn(4)) _command[_dice.Between(5, _command.Length - 1)] ^= 1;
        ulong id = _dice.OneIn(3) ? _dice.OneOf<ulong>([.. _ids]) : _ids[^1];
        if (id != 0 && _dice.OneIn(30)) return [.. Number((long)id), .. Number(-1), .. Number(0)];
        long sequence = id == 0 && !_dice.OneIn(20) ? 0 : (_last.Index / 5) + _dice.Between(0, 2);
        byte[] envelope = [.. Number((long)id), .. Number(sequence), .. Number(_dice.Below((int)sequence + 1)), .. _command];
        return _dice.OneIn(30) ? envelope[.._dice.Below(envelope.Length)] : envelope;
    }

    private void Scan()
    {
        (string prefix, string after, int limit) = (StoreModel.Text(_dice.Bytes(0, 2)), StoreModel.Text(_dice.Bytes(0, 2)), _dice.Below(5));
        string[] expected = [.. _records.Records.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(key, after) > 0)];
        List<KeyValueRecord> page = [];
        bool hasMore = _store.View().Scan(Bytes(prefix), Bytes(after), limit, page);
        if (hasMore != expected.Length > limit || !page.Select(record => StoreModel.Text(record.Key.Span)).SequenceEqual(expected.Take(limit)))
            throw Wrong($"a scan of {Convert.ToHexString(Bytes(prefix))} after {Convert.ToHexString(Bytes(after))} shows other keys than the model");
    }

    private void Replace()
    {
        List<int> expected = [];
        foreach (ModelRecord record in _records.Records.Values)
        {
            if (expected.Count == 0 || expected[^1] >= _pieceBytes) expected.Add(0);
            expected[^1] += 32 + record.Key.Length + record.Value.Length;
        }

        if (!PiecesOf(_applier.Capture()).Where(piece => piece.Section == SnapshotSection.State).Select(piece => piece.Bytes.Length).SequenceEqual(expected))
            throw Wrong($"a piece of the records does not end with the record that reaches {_pieceBytes} bytes");
        Applier before = _applier;
        Restore(_applier = NewApplier(_options, out _store), before.Capture());
        if (_applier.ComputeDigest() != before.ComputeDigest() || _applier.Time != _time) throw Wrong("a snapshot gives another state or time");
    }

    private void SpoilMemory()
    {
        if (_records.Records.Values.FirstOrDefault(record => record.Value.Length > 0) is not { } chosen) return;
        StoreMemory.FlipBit(_store, Bytes(chosen.Key));
        if (Thrown.By<StateDivergedException>(() => PiecesOf(_applier.Capture())) is null) throw Wrong("a flipped bit in memory gets into a snapshot");
    }

    private void OfferUnfitSessions()
    {
        int capacity = _dice.Between(1, 2);
        Applier other = NewApplier(_options with { SessionsMax = capacity }, out _);
        if (Thrown.By<InvalidDataException>(() => other.BeginRestore().Read(SnapshotSection.Sessions, _dice.Bytes(0, 7))) is null)
            throw Wrong("sessions without their branch are taken");
        if (Thrown.By<InvalidDataException>(() => Restore(other, _applier.Capture())) is null != _sessions.Count <= capacity)
            throw Wrong($"a node with room for {capacity} sessions is wrong about taking {_sessions.Count}");
    }

    /// <summary>Checks that a snapshot records the lack of data, and that restoring a snapshot with data clears it (W1).</summary>
    private void LoseData()
    {
        Applier witness = NewApplier(_options, out _), heir = NewApplier(_options, out _);
        witness.Apply(new Entry(new LogPosition(1, 1), EntryKind.Omitted, default), out _);
        Restore(heir, witness.Capture());
        bool lacked = heir.LacksData;
        Restore(heir, _applier.Capture());
        if (!lacked || heir.LacksData) throw Wrong("a snapshot does not say whether its state lacks data");
    }

    private XunitException Wrong(string what) => new($"at {_last} {what}");
}
