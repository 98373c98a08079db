using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using FsCheck;
using FsCheck.Fluent;

namespace DEngine.Core.Tests.Wire;

/// <summary>A message, its attachment, and how to write it.</summary>
internal sealed record Sample(MessageKind Kind, Decoded Expected, Action<FrameBuffer> Write)
{
    public byte[] ToFrame(int frameBytesMax = FrameFormat.PeerFrameBytesMax)
    {
        var buffer = new FrameBuffer(frameBytesMax, capacity: 0);
        Write(buffer);
        return buffer.WrittenSpan.ToArray();
    }

    public override string ToString() => $"{Expected.Header} {Expected.Payload}";

    public static Sample Of<TMessage>(TMessage m)
        where TMessage : struct, IMessage<TMessage> => new(TMessage.Kind, new Decoded(m, ""), b => MessageEncoder.Write(b, m));

    public static Sample Of<TMessage>(TMessage m, byte[] bytes)
        where TMessage : struct, IMessage<TMessage> =>
        new(TMessage.Kind, new Decoded(m, Convert.ToHexString(bytes)), b => MessageEncoder.Write(b, m, new(bytes)));

    /// <param name="m">The message.</param>
    /// <param name="entries">What is attached.</param>
    /// <param name="firstPiece">How many entries are in the first of the two pieces.</param>
    public static Sample Of<TMessage>(TMessage m, Entry[] entries, int firstPiece)
        where TMessage : struct, IMessage<TMessage> => new(
        TMessage.Kind,
        new Decoded(m, RecordingHandler.Describe(entries)),
        b => MessageEncoder.Write(b, m, new(entries.AsSpan(0, firstPiece), entries.AsSpan(firstPiece))));

    public static Sample Of(CredentialProof proof)
    {
        byte[] bytes = new byte[CredentialProof.Bytes];
        proof.Write(bytes);
        return Of(default(LoginNotice), bytes);
    }

    public static Sample Of(ClientScan m, byte[] prefix, byte[]? after) => new(
        MessageKind.ClientScan,
        new Decoded(m, RecordingHandler.DescribeScan(prefix, after is not null, after)),
        b => MessageEncoder.Write(b, m, prefix, after is not null, after));

    public static Sample Of(
        ulong id, ReadStatus status, bool more, long revision, (byte[] Key, byte[] Value, long Revision)[] records) => new(
        MessageKind.ClientScanResult,
        new Decoded(
            new ClientScanResult(id, status, more, revision, records.Length),
            string.Concat(records.Select(r => RecordingHandler.DescribeRecord(r.Key, r.Value, r.Revision)))),
        b =>
        {
            ScanResultWriter writer = MessageEncoder.BeginScanResult(b, id);
            foreach ((byte[] key, byte[] value, long keyRevision) in records) Assert.True(writer.TryAdd(key, value, keyRevision));
            writer.End(status, more, revision);
        });
}

/// <summary>Generators of valid messages, one for each kind.</summary>
internal static class SampleGenerators
{
    // Small numbers often hit boundaries, and large ones exercise every byte of a field.
    private static readonly Gen<long> Number = Gen.OneOf(
        Gen.Choose(0, 3).Select(n => (long)n),
        ArbMap.Default.GeneratorFor<DoNotSize<long>>().Select(n => n.Item & (BodyReader.NumberMax - 1)),
        Gen.Constant(BodyReader.NumberMax));

    private static readonly Gen<long> Term = Number.Select(n => Math.Max(n, 1));

    private static readonly Gen<ulong> Id = ArbMap.Default.GeneratorFor<DoNotSize<ulong>>().Select(n => n.Item);

    private static readonly Gen<NodeIdentity> Identity = Id.Select(id => new NodeIdentity(id));

    private static readonly Gen<bool> Flag = Gen.Elements(true, false);

    private static readonly Gen<byte[]> Bytes = Gen.Choose(0, 255).Select(n => (byte)n).ArrayOf();

    private static readonly Gen<EntryKind> CommandKind = Gen.Elements(EntryKind.Command, EntryKind.RegisterSession);

    public static readonly IReadOnlyDictionary<MessageKind, Gen<Sample>> ByKind = new Dictionary<MessageKind, Gen<Sample>>
    {
        [MessageKind.PreVoteRequest] =
            from term in Term
            from last in PositionUpTo(term)
            from candidate in Identity
            from voter in Identity
            select Sample.Of(new PreVoteRequest(term, last, candidate, voter)),
        [MessageKind.PreVoteResponse] =
            from term in Number from granted in Flag from candidate in Identity select Sample.Of(new PreVoteResponse(term, granted, candidate)),
        [MessageKind.VoteRequest] =
            from term in Term
            from last in PositionUpTo(term)
            from transfer in Flag
            from candidate in Identity
            from voter in Identity
            select Sample.Of(new VoteRequest(term, last, transfer, candidate, voter)),
        [MessageKind.VoteResponse] =
            from term in Number
            from granted in Flag
            from candidate in Identity
            from voter in Identity
            from lostTerm in Number
            select Sample.Of(new VoteResponse(term, granted, candidate, voter, lostTerm)),
        [MessageKind.TimeoutNow] = from term in Term select Sample.Of(new TimeoutNow(term)),
        [MessageKind.StaleTerm] = from term in Term select Sample.Of(new StaleTerm(term)),
        [MessageKind.AppendRequest] = AppendRequests(),
        [MessageKind.AppendAccepted] =
            from term in Term
            from match in PositionUpTo(term)
            from round in Number
            from recovery in Id
            from follower in Identity
            select Sample.Of(new AppendAccepted(term, match, round, recovery, follower)),
        [MessageKind.AppendRejected] =
            from term in Term
            from previous in Number
            from hint in PositionUpTo(BodyReader.NumberMax)
            from round in Number
            from follower in Identity
            select Sample.Of(new AppendRejected(term, previous, hint, round, follower)),
        [MessageKind.Heartbeat] =
            from term in Term from commit in Number from round in Number select Sample.Of(new Heartbeat(term, commit, round)),
        [MessageKind.HeartbeatResponse] =
            from term in Term from round in Number from follower in Identity select Sample.Of(new HeartbeatResponse(term, round, follower)),
        [MessageKind.SnapshotChunk] =
            from term in Term
            from last in PositionUpTo(term).Where(position => position != LogPosition.Origin)
            from bytes in Bytes
            from more in Gen.Choose(1, 1000)
            from offset in Gen.Choose(0, 1000)
            from checksum in Id
            select Sample.Of(new SnapshotChunk(term, new SnapshotId(last, (long)offset + bytes.Length + more, (uint)checksum), offset), bytes),
        [MessageKind.SnapshotProgress] =
            from term in Term
            from last in PositionUpTo(BodyReader.NumberMax).Where(position => position != LogPosition.Origin)
            from length in Term
            from next in Number
            from follower in Identity
            select Sample.Of(new SnapshotProgress(term, new SnapshotId(last, length, 7), Math.Min(next, length), follower)),
        [MessageKind.DigestNotice] =
            from term in Term
            from index in Term
            from digest in Id
            from byMajority in Flag
            select Sample.Of(new DigestNotice(term, index, digest, byMajority)),
        [MessageKind.DigestReport] =
            from term in Term from index in Term from digest in Id select Sample.Of(new DigestReport(term, index, digest)),
        [MessageKind.RecoveryNotice] =
            from term in Term
            from step in Any<RecoveryStep>()
            from id in Id
            from last in PositionUpTo(term)
            from reason in Any<RecoveryReason>()
            from knows in Flag
            from mayLead in Flag
            from sender in Identity
            select Sample.Of(new RecoveryNotice(term, step, id, last, reason, knows, mayLead, sender)),
        [MessageKind.IdentityNotice] =
            from term in Term
            from known in Identity
            from at in PositionUpTo(term)
            select Sample.Of(new IdentityNotice(term, known, new Incarnation((uint)at.Index, 7), at)),
        [MessageKind.FillRequest] =
            from anchor in PositionUpTo(BodyReader.NumberMax).Where(position => position != LogPosition.Origin)
            from before in Number
            select Sample.Of(new FillRequest(anchor, Math.Max(1, anchor.Index - before))),
        [MessageKind.FillAnswer] = FillAnswers(),
        [MessageKind.OrderRequest] =
            from id in Id
            from token in Id
            from adminRequest in Gen.Elements(
                AdminRequest.Join(new NodeId(4), null), AdminRequest.JoinSelf(new NodeId(4), "four:9081"), AdminRequest.StepDown(NodeId.None),
                AdminRequest.Change([new NodeId(4), new NodeId(5)], [new NodeId(1)]))
            select Sample.Of(new OrderRequest(id, token, adminRequest)),
        [MessageKind.OrderResponse] =
            from id in Id
            from status in Gen.Elements(Enum.GetValues<AdminStatus>())
            from address in Gen.Elements<string?>(null, "[::1]:9081")
            select Sample.Of(new OrderResponse(id, ~id, new AdminResponse(status, new NodeId((uint)id), address))),
        [MessageKind.JoinProbe] =
            from id in Id
            from address in Gen.Elements<string?>(null, "four:9081")
            select Sample.Of(new JoinProbe(id, address, id % 2 == 0, id % 3 == 0)),
        [MessageKind.MemoryNotice] =
            from term in Term
            from bytes in Number
            select Sample.Of(new MemoryNotice(term, bytes, bytes / 2, bytes % 2 == 0, term % 2 == 0, term % 3 == 0)),
        [MessageKind.StateWanted] =
            from term in Term
            select Sample.Of(new StateWanted(term)),
        [MessageKind.StateRequest] =
            from index in Number
            from piece in Gen.Choose(0, int.MaxValue - 1)
            select Sample.Of(new StateRequest("till", index, index, piece, piece / 2)),
        [MessageKind.StateChunk] =
            from id in Id
            from piece in Gen.Choose(0, int.MaxValue - 1)
            let chunk = new StateChunk("till", new LogPosition(3, 40), id, ~id, piece + 1, piece, piece / 2, id % 2 == 0)
            select Sample.Of(chunk with { Stamp = piece % 2 == 0 ? (TimeSpan.FromMilliseconds(piece), id) : null }, [1, 2, 3]),
        [MessageKind.ValueRequest] =
            from id in Id
            from length in Gen.Choose(0, int.MaxValue - 1)
            select Sample.Of(new ValueRequest(1L + length, id, length), [1, 2, 3]),
        [MessageKind.ValueAnswer] =
            from id in Id
            select Sample.Of(new ValueAnswer(id), [1, 2, 3]),
        [MessageKind.ArchiveNotice] =
            from id in Id
            from index in Number
            select Sample.Of(new ArchiveNotice(3, new(id, ~id, 7), new(new LogPosition(2, 40), TimeSpan.FromSeconds(5), 1_800_000_000_000, id), index)),
        [MessageKind.LoginNotice] =
            from id in Id
            from index in Number
            select Sample.Of(new CredentialProof(index, id, index)),
        [MessageKind.ReadIndexRequest] =
            from id in Id
            from consistency in Gen.Elements(ReadConsistency.Linearizable, ReadConsistency.Lease)
            select Sample.Of(new ReadIndexRequest(id, consistency) { Endorsement = id % 2 == 0 ? null : new(3, new NodeIdentity(id)) }),
        [MessageKind.ReadIndexResponse] =
            from id in Id from index in Gen.OneOf(Number, Gen.Constant(-1L)) select Sample.Of(new ReadIndexResponse(id, index)),
        [MessageKind.ForwardedCommand] =
            from id in Id from kind in CommandKind from payload in Bytes select Sample.Of(new ForwardedCommand(id, kind, 5), payload),
        [MessageKind.ForwardedResult] =
            from id in Id from status in Any<CommandStatus>() from reply in Bytes select Sample.Of(new ForwardedResult(id, status), reply),
        [MessageKind.ClientCommand] =
            from id in Id from kind in CommandKind from payload in Bytes select Sample.Of(new ClientCommand(id, kind), payload),
        [MessageKind.ClientGet] =
            from id in Id
            from consistency in Any<ReadConsistency>()
            from key in Bytes
            select Sample.Of(new ClientGet(id, consistency), key),
        [MessageKind.ClientScan] = Scans(),
        [MessageKind.ClientResult] =
            from id in Id
            from status in Any<CommandStatus>()
            from leader in Id
            from reply in Bytes
            select Sample.Of(new ClientResult(id, status, new NodeId((uint)leader)), reply),
        [MessageKind.ClientGetResult] =
            from id in Id
            from status in Any<ReadStatus>()
            from found in Flag
            from revision in Number
            from value in Bytes
            select Sample.Of(new ClientGetResult(id, status, found, found ? revision : 0), found ? value : []),
        [MessageKind.ClientScanResult] = ScanResults(),
        [MessageKind.ClientWatchMembers] = Gen.Constant(Sample.Of(default(ClientWatchMembers))),
        [MessageKind.ClientMembers] =
            from count in Gen.Choose(0, ClientMembers.CountMax)
            select Sample.Of(new ClientMembers([.. Enumerable.Range(1, count).Select(i => new MemberEndpoint(new((ulong)i), $"node{i}:9081"))])),
        [MessageKind.ClientQuery] =
            from id in Id from consistency in Any<ReadConsistency>() from query in Bytes select Sample.Of(new ClientQuery(id, consistency), query),
        [MessageKind.ClientWatch] = from id in Id from request in Bytes select Sample.Of(new ClientWatch(id), request),
        [MessageKind.ClientWatchCredit] = from id in Id from weight in Gen.Choose(1, int.MaxValue - 1) select Sample.Of(new ClientWatchCredit(id, weight)),
        [MessageKind.ClientWatchCancel] = from id in Id select Sample.Of(new ClientWatchCancel(id)),
        [MessageKind.ClientTrace] = from upper in Id
                                    from lower in Id
                                    from span in Id
                                    select Sample.Of(new ClientTrace(new UInt128(upper, lower), span, span % 2 == 0)),
        [MessageKind.ClientLogin] = from id in Id from request in Bytes select Sample.Of(new ClientLogin(id), request),
        [MessageKind.ClientEntry] =
            from id in Id
            from revision in Number
            from created in Number
            from version in Number
            from value in Bytes
            select Sample.Of(new ClientEntry(id, revision, created, version, (long)~id), value),
        [MessageKind.ClientAnswer] = from id in Id
                                     from status in Any<ReadStatus>()
                                     from response in Bytes
                                     select Sample.Of(new ClientAnswer(id, status), response),
        [MessageKind.ClientWatchHistory] = from id in Id from root in Id select Sample.Of(new ClientWatchHistory(id, new HistoryId(~id, root, ~root))),
        [MessageKind.ClientWatchBatch] = from id in Id from batch in Bytes select Sample.Of(new ClientWatchBatch(id), batch),
        [MessageKind.ClientWatchEnd] =
            from id in Id
            from reason in Any<WatchEnd>()
            from revision in Number
            from text in Bytes
            select Sample.Of(new ClientWatchEnd(id, reason, revision), text),
    };

    public static readonly Gen<Sample> AnyKind = Gen.OneOf(ByKind.Values);

    private static Gen<LogPosition> PositionUpTo(long term) => Gen.OneOf(
        Gen.Constant(LogPosition.Origin),
        from t in Term from index in Term select new LogPosition(Math.Min(t, term), index));

    private static Gen<TEnum> Any<TEnum>()
        where TEnum : struct, Enum => Gen.Elements(Enum.GetValues<TEnum>());

    private static Gen<Sample> AppendRequests() =>
        from term in Term
        from previous in PositionUpTo(term)
        from bodies in (
            from kind in Any<EntryKind>() from payload in Bytes from step in Gen.Choose(0, 2) select (kind, payload, step)).ArrayOf()
        from commit in Number
        from round in Number
        from piece in Gen.Choose(0, bodies.Length)
        select Append(term, previous, bodies, commit, round, piece);

    private static Sample Append(
        long term, LogPosition previous, (EntryKind Kind, byte[] Payload, int TermStep)[] bodies, long commit, long round, int firstPiece)
    {
        if (previous.Index > BodyReader.NumberMax - bodies.Length) previous = previous with { Index = BodyReader.NumberMax - bodies.Length };
        Entry[] entries = EntriesAfter(previous, term, bodies);
        return Sample.Of(new AppendRequest(term, previous, commit, round, entries.Length), entries, firstPiece);
    }

    private static Entry[] EntriesAfter(LogPosition previous, long term, (EntryKind Kind, byte[] Payload, int TermStep)[] bodies)
    {
        var entries = new Entry[bodies.Length];
        LogPosition last = previous;
        for (int i = 0; i < entries.Length; i++)
        {
            long headroom = term - last.Term;
            last = new LogPosition(Math.Max(last.Term + Math.Min(headroom, bodies[i].TermStep), 1), last.Index + 1);
            entries[i] = new Entry(last, bodies[i].Kind, bodies[i].Kind is EntryKind.Noop or EntryKind.Omitted ? (byte[])[] : bodies[i].Payload);
        }

        return entries;
    }

    private static Gen<Sample> FillAnswers() =>
        from term in Term
        from previous in PositionUpTo(term)
        from knows in Flag
        from bodies in (
            from kind in Any<EntryKind>() from payload in Bytes from step in Gen.Choose(0, 2) select (kind, payload, step)).ArrayOf()
        select Fill(term, previous, knows, bodies);

    private static Sample Fill(long term, LogPosition previous, bool knows, (EntryKind Kind, byte[] Payload, int TermStep)[] bodies)
    {
        if (previous.Index > BodyReader.NumberMax - bodies.Length - 1) previous = previous with { Index = BodyReader.NumberMax - bodies.Length - 1 };
        if (!knows) previous = previous with { Term = 0 };
        Entry[] entries = EntriesAfter(previous, term, bodies);
        return Sample.Of(new FillAnswer(new LogPosition(term, previous.Index + entries.Length + 1), previous, entries.Length), entries, entries.Length);
    }

    private static Gen<Sample> Scans() =>
        from id in Id
        from consistency in Any<ReadConsistency>()
        from limit in Gen.Elements(1, 2, 1000, int.MaxValue)
        from prefix in Bytes
        from hasAfter in Flag
        from after in Bytes
        select Sample.Of(new ClientScan(id, consistency, limit), prefix, hasAfter ? after : null);

    private static Gen<Sample> ScanResults() =>
        from id in Id
        from status in Any<ReadStatus>()
        from more in Flag
        from revision in Number
        from records in (from key in Bytes from value in Bytes from keyRevision in Number select (key, value, keyRevision)).ArrayOf()
        select Sample.Of(id, status, more, revision, records);
}
