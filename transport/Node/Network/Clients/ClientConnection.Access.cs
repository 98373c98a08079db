using System.Buffers.Binary;
using System.Text;
using DEngine.Core.Service;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Quotas;
using DEngine.Network.Requests;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Threads;

namespace DEngine.Network.Clients;

/// <content>
/// Handles logins, and commands in the client's own session. A login lasts as long as the connection, the user and its password. Clients before wire version 3
/// cannot log in, and get the closest rejection that they understand.
/// </content>
internal sealed partial class ClientConnection
{
    /// <summary>
    /// The placeholder session ID that an unauthenticated caller is given. It is never written to the log, where it would evict another session. The
    /// client then proceeds to send a command, and understands the rejection of that command.
    /// </summary>
    private const ulong NoSession = ulong.MaxValue;

    /// <summary>The request ID under which a client expects the responses to its logins.</summary>
    private const ulong LoginId = 0;

    /// <summary>The maximum number of pending requests on an unauthenticated connection.</summary>
    private const int UnauthenticatedRequestsMax = 16;

    /// <summary>Stands in for a long request during authorization, so that such a request can be rejected without being read.</summary>
    private static readonly StoreRequest LongRequest = StoreRequest.OfUser("request");

    /// <summary>
    /// The delay before a rejected connection is closed. Closing a socket with unread requests resets the connection, and the reset could overtake the last
    /// response.
    /// </summary>
    private static readonly TimeSpan RejectionLinger = TimeSpan.FromMilliseconds(250);

    private readonly SentSequences _sequences = new();

    /// <summary>What the reading task waits for before it takes the next request.</summary>
    private Task? _pause;

    /// <summary>The log has rejected a command of this connection, so authentication is enabled even if this node does not know that yet.</summary>
    private volatile bool _wasRejectedByLog;

    /// <summary>The client's address, without a port.</summary>
    public string Origin { get; init; } = "";

    /// <summary>
    /// The common name in the client's certificate, which the port has verified. Null if the client presented no certificate, or one without a common name.
    /// </summary>
    public string? CertificateName { get; init; }

    /// <summary>The connection's authentication state. If it is null, the connection has an authenticated user's limits from the start.</summary>
    public ConnectionAuthentication? Authentication { get; init; }

    private bool IsAtUnauthenticatedLimit => _responses.InFlight >= UnauthenticatedRequestsMax && Authentication is { IsUnauthenticated: true };

    public Caller Caller
    {
        get => Volatile.Read(ref field)
            ?? LazyInitializer.EnsureInitialized(ref field, () => Caller.From(Origin, certificateName: CertificateName).On(Authentication));
        private set => Volatile.Write(ref field, value.On(Authentication));
    }

    bool IStoreRequestHandler.OnLogin(in ClientLogin message, ReadOnlySpan<byte> credentials)
    {
        if (!ClientLogin.TryRead(credentials, out string user, out string password)) return false;
        _responses.OnRequest();
        _pause = LoginAsync(BeginCommand(message.Id, StoreMethods.Native.Login), user, password);
        return true;
    }

    private static bool NamesNoSession(ReadOnlySpan<byte> payload) =>
        BinaryPrimitives.TryReadUInt64LittleEndian(payload, out ulong session) && session == NoSession;

    private async Task LoginAsync(PendingCommand login, string user, string password)
    {
        (CommandStatus status, string failure, RequestOutcome outcome) = (CommandStatus.Applied, "", RequestOutcome.Ok);
        Authentication?.BeginLogin();
        try
        {
            if (user.Length == 0) _ = await _service.Access.CatchUpAsync(CancellationToken.None).ConfigureAwait(false);
            else Caller = await _service.Access.LoginAsync(user, password, Origin, CancellationToken.None).ConfigureAwait(false);
            if (user.Length > 0) Authentication?.OnLogin(Caller);
        }
        catch (DEngineException error) when (error is NotReadyException || (error.Code == ErrorCodes.AuthNotEnabled && _wasRejectedByLog))
        {
            // A failure response would mean that the password is wrong. Without a response, the client tries another node.
            EndCommand(login, RequestOutcome.NotReady, _service.Now, replyBytes: 0);
            _responses.Close();
            return;
        }
        catch (DEngineException error)
        {
            if (error.Code != ErrorCodes.AuthNotEnabled) (Caller, failure, outcome) = (Caller.From(Origin), error.Message, RequestOutcomes.Of(error));
            if (error is OverloadedException) status = CommandStatus.Overloaded;
        }
        finally
        {
            Authentication?.EndLogin();
        }

        if (Authentication is { IsRejected: true }) await RejectConnectionAsync(login).ConfigureAwait(false);
        else RespondLocally(login, status, Encoding.UTF8.GetBytes(failure), outcome);
    }

    /// <summary>
    /// Tries to find a client slot, by its certificate, for a connection that is in a spare slot and sends a request without logging in. Returns true
    /// if it gets none, in which case the client has been notified.
    /// </summary>
    private async Call<bool> RejectIfNoSlotAsync(MessageKind next)
    {
        if (next is MessageKind.ClientLogin or MessageKind.ClientWatchMembers) return false;
        Authentication!.OnRequest(Caller);
        if (!Authentication.IsRejected) return false;
        _responses.OnRequest();
        await RejectConnectionAsync(BeginCommand(LoginId, StoreMethods.Native.Login)).ConfigureAwait(false);
        return true;
    }

    /// <summary>
    /// Tells a client that there is no slot for it, in the last response on its connection. <see cref="CommandStatus.NoLeader"/> tells the client that none of
    /// its later requests was read.
    /// </summary>
    private async Task RejectConnectionAsync(PendingCommand login)
    {
        while (_responses.InFlight > 1 && !_responses.IsClosed) await _responses.WaitForCapacityAsync().ConfigureAwait(false);
        RespondLocally(login, CommandStatus.NoLeader, Encoding.UTF8.GetBytes(PortConnectionSlots.RejectionMessage), RequestOutcome.Overloaded);
        while (_responses.InFlight > 0 && !_responses.IsClosed) await _responses.WaitForCapacityAsync().ConfigureAwait(false);
        await Task.Delay(RejectionLinger).ConfigureAwait(false);
        _responses.Close();
    }

    /// <summary>
    /// Authorizes a long request. An unauthenticated caller's long request is neither buffered nor parsed, so it takes no memory away from users.
    /// </summary>
    private Call<Admission> AdmitLongAsync() => _service.Access.AdmitAsync(Caller, LongRequest, CancellationToken.None);

    /// <summary>
    /// Stops reading from the connection while an authorization is pending, so that the caller's commands keep their order, and only one of its requests is
    /// held.
    /// </summary>
    private void PauseFor(Call<bool> admission)
    {
        if (!admission.IsCompleted) _pause = admission.AsTask();
    }

    /// <summary>Authorizes the command, and then either proposes it together with its caller or rejects it.</summary>
    private async Call<bool> AdmitAsync(PendingCommand command, EntryKind kind)
    {
        ReadOnlyMemory<byte> payload = command.Payload;
        StoreRequest request = StoreRequest.Command(kind == EntryKind.RegisterSession ? default : payload[SessionEnvelope.HeaderSize..]);
        bool closes = kind != EntryKind.RegisterSession && request.Bytes.IsEmpty;
        if (kind == EntryKind.RegisterSession) _sequences.OnOpenSession();
        bool mayBeRepeat = !request.Bytes.IsEmpty && _sequences.OnCommand(payload.Span);
        if (!request.Bytes.IsEmpty && _service.Rates.Count(Caller) is { } rejection
            && !await _service.Rates.IsExemptAsync(payload, rejection, mayBeRepeat).ConfigureAwait(false))
        {
            _sequences.OnRejected();
            Reject(command, rejection);
            return false;
        }

        Admission admission = closes
            ? Admission.Of(_service.Access.State, Caller, request)
            : await _service.Access.AdmitAsync(Caller, request, CancellationToken.None).ConfigureAwait(false);
        CallerMark owner = admission.Mark with { Kind = CallerKind.SessionOwner };
        if (admission.IsAllowed)
            Submit(command, kind, admission.Mark == default ? payload
                : SessionEnvelope.TryRead(payload.Span, out SessionEnvelope envelope) ? owner.Into(envelope) : owner.ToArray());
        else if (closes) RespondLocally(command, CommandStatus.Applied);
        else if (kind == EntryKind.RegisterSession && !admission.IsUnconfirmed)
            RespondLocally(command, CommandStatus.Applied, BitConverter.GetBytes(NoSession), RequestOutcome.Unauthenticated);
        else RejectCommand(command, admission, request);
        return admission.IsAllowed;
    }

    /// <summary>
    /// Rejects a command. The status applies only to this attempt, because an earlier attempt may have been applied while the caller still had the permission.
    /// </summary>
    private void RejectCommand(PendingCommand command, Admission admission, in StoreRequest request)
    {
        _ = _service.Access.Reject(Caller, admission, request);
        if (admission.IsUnconfirmed)
        {
            Reject(command, Rejection.NoLeader);
            return;
        }

        Span<byte> reply = stackalloc byte[KeyValueReply.Size];
        admission.Result.ToReply(index: 0).Write(reply);
        RespondLocally(command, CommandStatus.Malformed, reply);
    }

    /// <summary>Handles the log's rejection of a command. Called on the event loop.</summary>
    private void OnRejectedByLog(AccessCheckResult accessResult)
    {
        _wasRejectedByLog = true;
        _ = _service.Access.Reject(Caller, accessResult, StoreRequest.Command(default));
    }
}
