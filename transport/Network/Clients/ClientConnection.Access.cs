using System.Buffers.Binary;
using System.Text;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Store;

namespace DEngine.Network.Clients;

/// <content>
/// Logins and permissions. A login lasts as long as the connection, the user and its password. Clients before wire version 3 cannot log in, and get the nearest
/// refusal that they know.
/// </content>
internal sealed partial class ClientConnection
{
    /// <summary>
    /// The session that a caller without a login is given. It is in no log, where it would evict another, and the client goes on to a command, whose refusal it
    /// understands.
    /// </summary>
    private const ulong NoSession = ulong.MaxValue;

    /// <summary>What the reading task waits for before it takes the next request.</summary>
    private Task? _pause;

    /// <summary>The client's address, without a port.</summary>
    public string Origin { get; init; } = "";

    /// <summary>Null: the node checks nothing.</summary>
    private AccessGate? Access => _services.StoreService?.Access;

    private Caller Caller
    {
        get => Volatile.Read(ref field) ?? LazyInitializer.EnsureInitialized(ref field, () => Caller.From(Origin, certificateName: CertificateName));
        set => Volatile.Write(ref field, value);
    }

    bool IStoreRequestHandler.OnLogin(in ClientLogin message, ReadOnlySpan<byte> credentials)
    {
        if (!ClientLogin.TryRead(credentials, out string user, out string password)) return false;
        _answers.OnRequest();
        _pause = LoginAsync(message.Id, user, password);
        return true;
    }

    private async Task LoginAsync(ulong id, string user, string password)
    {
        string failure = "";
        try
        {
            if (user.Length == 0) await Access!.CatchUpAsync(CancellationToken.None).ConfigureAwait(false);
            else Caller = await Access!.LoginAsync(user, password, Origin, CancellationToken.None).ConfigureAwait(false);
        }
        catch (DEngineException error)
        {
            if (error.Code != ErrorCodes.AuthNotEnabled) (Caller, failure) = (Caller.From(Origin), error.Message);
        }

        AnswerHere(id, CommandStatus.Applied, Encoding.UTF8.GetBytes(failure));
    }

    /// <summary>While authentication is on: proposes the command with its caller, or refuses it.</summary>
    private void Admit(AccessGate access, ulong id, EntryKind kind, ReadOnlySpan<byte> payload, bool hasCaughtUp)
    {
        bool opensSession = !SessionEnvelope.TryRead(payload, out SessionEnvelope envelope);
        AccessVerdict verdict = access.Judge(Caller, envelope.Command, out CallerMark mark);
        CallerMark owner = mark with { Kind = CallerKind.SessionOwner };
        if (verdict == AccessVerdict.Allowed) Submit(id, kind, mark == default ? payload.ToArray() : opensSession ? owner.Before([]).Span.ToArray() : owner.Into(envelope));
        else if (envelope.Closes) AnswerHere(id, CommandStatus.Applied);
        else if (!hasCaughtUp) _pause = AdmitAfterCatchUpAsync(access, id, kind, payload.ToArray());
        else if (opensSession) AnswerHere(id, CommandStatus.Applied, BitConverter.GetBytes(NoSession));
        else RefuseCommand(id, verdict, RequestSummary.Of(envelope.Command));
    }

    private async Task AdmitAfterCatchUpAsync(AccessGate access, ulong id, EntryKind kind, byte[] payload)
    {
        await access.CatchUpAsync(CancellationToken.None).ConfigureAwait(false);
        Admit(access, id, kind, payload, hasCaughtUp: true);
    }

    /// <summary>The status speaks of this attempt only: an earlier one may have been applied while the right was there.</summary>
    private void RefuseCommand(ulong id, AccessVerdict verdict, RequestSummary request)
    {
        _ = Access!.Refuse(Caller, verdict, request);
        Span<byte> reply = stackalloc byte[KeyValueReply.Size];
        verdict.ToReply(index: 0).Write(reply);
        AnswerHere(id, CommandStatus.Malformed, reply);
    }

    private static bool NamesNoSession(ReadOnlySpan<byte> payload) => BinaryPrimitives.TryReadUInt64LittleEndian(payload, out ulong session) && session == NoSession;

    /// <summary>The log has refused a command. On the loop's thread.</summary>
    private CommandStatus OnRefusedByLog(AccessVerdict verdict, CommandStatus status)
    {
        _ = Access?.Refuse(Caller, verdict, new("write"));
        return Store is null ? CommandStatus.Malformed : status;
    }

    private AccessVerdict Judge(ClientRead read, StoreAnswer? answer) =>
        Access is not { IsEnabled: true } access ? AccessVerdict.Allowed
        : read.IsQuery ? access.Judge(Caller, StoreCodec.TryReadQuery(read.Query)!, answer)
        : access.Judge(Caller, read, static (rights, read) => read.IsScan ? rights.MayRead(KeyRange.Prefix(read.Key.ToArray())) : rights.MayRead(read.Key));

    /// <summary>The check behind a read. Null: the answer may be sent.</summary>
    private ReadStatus? RefusalOf(ClientRead read, StoreAnswer? answer = null) => Judge(read, answer) is not AccessVerdict.Allowed and var verdict ? Refuse(read, verdict) : null;

    private ReadStatus Refuse(ClientRead read, AccessVerdict verdict)
    {
        _ = Access!.Refuse(Caller, verdict, read.IsQuery ? RequestSummary.Of(StoreCodec.TryReadQuery(read.Query)) : new(read.IsScan ? "scan" : "get"));
        return Store is null ? ReadStatus.NoStore : verdict == AccessVerdict.Denied ? ReadStatus.PermissionDenied : ReadStatus.Unauthenticated;
    }

    /// <summary>The check before a read.</summary>
    private void Admit(ClientRead read, ReadConsistency consistency)
    {
        if (Judge(read, answer: null) == AccessVerdict.Allowed) Confirm(read, consistency);
        else _pause = AdmitAfterCatchUpAsync(read, consistency);
    }

    private async Task AdmitAfterCatchUpAsync(ClientRead read, ReadConsistency consistency)
    {
        await Access!.CatchUpAsync(CancellationToken.None).ConfigureAwait(false);
        if (RefusalOf(read) is { } refusal) DecideHere(read, refusal);
        else Confirm(read, consistency);
    }
}
