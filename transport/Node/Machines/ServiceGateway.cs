using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Events;
using DEngine.Load;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Services;
using DEngine.Threads;

namespace DEngine.StateMachines;

/// <summary>
/// Serves the application's services for the embedded, native and HTTP front ends. A remote caller sees only what is exposed, and learns nothing about a
/// service until its permission has been checked. This class runs no application code on the event loop. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1031", Justification = "The application's handlers, constructors and converters may throw anything, "
    + "and that harms only their caller.")]
internal sealed class ServiceGateway(
    NodeContext node, StoreService store, HostedMachines machines, MachineReader reader, MachineAdmin admin)
{
    private const int ThrownLengthMax = 1000;

    private readonly EventPages _events = new(store, reader);

    /// <summary>
    /// The size of the idempotency keys of the largest owners, summed over all services. Keys that were not sent by any user belong to the default owner.
    /// </summary>
    public Dictionary<Owner, long> IdempotencyBytes => machines.All
        .SelectMany(static machine => machine.Service?.Published.Keys.BytesByOwner.Take(NodeHoldings.OwnersMax) ?? [])
        .GroupBy(static own => new Owner(own.Caller is "" or ['\0', ..] ? null : own.Caller, Address: null), static own => own.Bytes)
        .ToDictionary(static owner => owner.Key, static owner => owner.Sum());

    private AccessGate Access => store.Access;

    private Dictionary<HostedMachine, ServiceReplies> Replies =>
        field ??= machines.All.ToDictionary(static machine => machine, machine => new ServiceReplies(machine.Name));

    /// <summary>Returns the service with this name, or null if this node has none.</summary>
    public ServiceCore? TryFind(string service) => machines.TryFind(service)?.Service;

    /// <summary>Writes a command or a query in the stored form, which is the JSON that the log holds.</summary>
    /// <exception cref="InvalidRequestException">The message has a value that different nodes would read differently.</exception>
    public static byte[] WriteStored(MessageType type, object message)
    {
        try
        {
            return type.Role == MessageRole.Query ? type.Format.Write(message, "query", isStrict: false) : type.Format.Write(message, "command");
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            throw new InvalidRequestException(ServiceCore.DescribeInvalidJson(type, unfit));
        }
    }

    /// <summary>Reads a message in either the stored form or the plain form, which is the JSON that remote callers use.</summary>
    /// <exception cref="InvalidRequestException">The JSON does not fit its type.</exception>
    public static object ReadPlain(MessageType type, ReadOnlySpan<byte> json)
    {
        try
        {
            return type.Format.ReadPlain(json) ?? throw new JsonException("It is null.");
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            throw new InvalidRequestException(ServiceCore.DescribeInvalidJson(type, unfit));
        }
    }

    /// <summary>Sends a command through the node's own session. A native client proposes its commands itself.</summary>
    /// <param name="context">The caller's context.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="call">The command, with a valid name and a valid or empty key.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The reply in the stored form.</returns>
    /// <exception cref="DEngineException">The service is unknown, or the command is too large. These are thrown immediately.</exception>
    public Call<ReadOnlyMemory<byte>> SendAsync(in RequestContext context, string service, ServiceCommand.Call call, CancellationToken cancellationToken)
    {
        HostedMachine machine = Find(service, context);
        ServiceErrors.CheckLength(call.Message, call.Json.Length, node.Options.Limits.MaxValueBytes);
        ReplyForm<ReadOnlyMemory<byte>> form = Replies[machine].Form;
        if (call.IsRemote) form = form with { IsRemoteCall = true };
        else if (HandlerFlow.Machine is { } sender) form = form with { Sender = sender };
        return store.ExecuteAsync(context, call.Encode(machine.Prefix), form, cancellationToken);
    }

    /// <summary>Authorizes a read, confirms its consistency, and executes it.</summary>
    public async Task<ServiceResponse> ReadAsync(RequestContext context, ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        (TimeSpan startedAt, Exception? failure) = (store.Now, null);
        try
        {
            if (read is ServiceRead.Query query) _ = await store.Rates.DemandAsync(context, query.Json.Length, cancellationToken).ConfigureAwait(false);
            _ = await Access.DemandAsync(context.Caller, RequestOf(read), cancellationToken).ConfigureAwait(false);

            // The embedding application cannot switch to another node, so its event readers wait here even while there is no leader.
            if (read is not ServiceRead.Events || context.IsRemote)
                _ = await store.ConfirmAsync(read.Confirmation ?? store.Reads.Of(consistency), cancellationToken).ConfigureAwait(false);
            return await RespondAsync(context, read, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            failure = error;
            throw;
        }
        finally
        {
            store.Count(context, StoreMethods.Embedded.Of(read), failure, startedAt);
        }
    }

    /// <summary>Executes a native client's read, whose consistency the connection has already confirmed.</summary>
    /// <exception cref="DEngineException">The client has to authenticate again, or to use another node. Other failures are returned as responses.</exception>
    public async Task<ServiceResponse> ReadForNativeClientAsync(Caller caller, ServiceRead read, CancellationToken cancellationToken)
    {
        try
        {
            _ = await Access.DemandAsync(caller, RequestOf(read), cancellationToken).ConfigureAwait(false);
            return await RespondAsync(new RequestContext(caller) { IsRemote = true }, read, cancellationToken).ConfigureAwait(false);
        }
        catch (ApplyFailedException thrown)
        {
            return new ServiceResponse.Failure(ServiceResponse.Failure.HandlerThrew, $"{thrown.ExceptionType}: {thrown.ExceptionMessage}");
        }
        catch (StateMachineHaltedException halted)
        {
            IReadOnlyList<StateMachineStatus> all = await admin.GetStateMachinesAsync(cancellationToken).ConfigureAwait(false);
            IReadOnlyList<StateMachineMember> members = all.First(status => status.Name == read.Service).Members;
            bool isOfThisNode = members.Any(member => member.NodeId == node.NodeId && member.HaltedAt is not null)
                && members.Any(static member => member is { HaltedAt: null, Version: not null });
            return new ServiceResponse.Failure(halted.Code, halted.Message, isOfThisNode);
        }
        catch (DEngineException error) when (error is not (UnauthenticatedException or NoLeaderException or NotReadyException))
        {
            return new ServiceResponse.Failure(error.Code, error.Message);
        }
    }

    /// <summary>Authorizes a remote caller that names a message without saying whether it is a command or a query.</summary>
    /// <param name="context">The caller's context.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="message">The name of the message, which is case-insensitive.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<PlainMessage> AdmitAsync(RequestContext context, string service, string message, CancellationToken cancellationToken)
    {
        MessageType? type = TryFind(service)?.Messages.Find(message) is { IsExposed: true, Role: MessageRole.Command or MessageRole.Query } found
            ? found
            : null;
        ServiceAccess access = type?.Role == MessageRole.Query ? ServiceAccess.Queries : ServiceAccess.Commands;
        Admission admission =
            await Access.AdmitAsync(context.Caller, StoreRequest.OfService(service, access, message), cancellationToken).ConfigureAwait(false);
        if (admission.IsAllowed) return new PlainMessage(this, context, service, type ?? throw Unknown(Find(service, context).Service!, message, context));

        // The rejection must not reveal that this query exists to a caller who has no access to the service.
        bool knowsService = Allows(context, service, ServiceAccess.Commands, "") || Allows(context, service, ServiceAccess.Queries, "");
        throw Access.Reject(context.Caller, admission, StoreRequest.OfService(service, knowsService ? access : ServiceAccess.Commands, message));
    }

    /// <summary>The JSON of an event in the plain form.</summary>
    public ReadOnlyMemory<byte> PlainOf(string service, StoredEvent stored) =>
        PlainMessage.PlainOf(TryFind(service)?.Messages.Find(stored.Name)?.Format, stored.Json);

    private static StoreRequest RequestOf(ServiceRead read) => read switch
    {
        ServiceRead.Query query => StoreRequest.OfService(read.Service, ServiceAccess.Queries, query.Message),
        ServiceRead.Rejection rejection => StoreRequest.OfService(read.Service, ServiceAccess.Commands, rejection.Message),
        _ => StoreRequest.OfService(read.Service, ServiceAccess.Events, ""),
    };

    private static InvalidRequestException Unknown(ServiceCore service, string message, in RequestContext context) =>
        new(service.Messages.DescribeUnknown(message, context.IsRemote), ErrorCodes.NotFound) { IsConfidential = true };

    private static ReadOnlyMemory<byte> Run(QueryType type, object query, QueryContext context)
    {
        byte[] result;
        try
        {
            result = type.ReplyFormat!.WritePlain(type.Run(query, context));
        }
        catch (Exception thrown)
        {
            throw ServiceErrors.HandlerThrew(type.Name, $"{thrown.GetType().Name}: {thrown.Message[..Math.Min(thrown.Message.Length, ThrownLengthMax)]}");
        }

        return result.Length <= ServiceRead.ResultBytesMax ? result : throw new InvalidRequestException(
            $"The result of {type.Name} is too large: it has {result.Length} bytes as JSON, and at most {ServiceRead.ResultBytesMax} are allowed. "
            + "Request it in pages.", ErrorCodes.TooLarge);
    }

    private bool Allows(RequestContext context, string service, ServiceAccess access, string message) =>
        !Access.IsEnabled || Admission.Of(Access.State, context.Caller, StoreRequest.OfService(service, access, message)).IsAllowed;

    private HostedMachine Find(string service, in RequestContext context)
    {
        // A witness has no state, whichever application it runs.
        if (node.Metrics.IsWitness && store.Errors.Rejection() is { } rejection) throw rejection;
        if (machines.TryFind(service) is { Service: { } core } machine && (!context.IsRemote || core.Messages.IsAnyExposed)) return machine;
        if (context.IsRemote) throw Rejection.UnknownService(service).At(new(node.NodeId)).ToException();
        string message = $"This node has no service \"{service}\". "
            + $"Available: [{string.Join(", ", machines.All.Where(static known => known.Service is not null).Select(static known => known.Name))}].";
        throw new InvalidRequestException(message, ErrorCodes.NotFound) { IsConfidential = true };
    }

    private async Task<ServiceResponse> RespondAsync(RequestContext context, ServiceRead read, CancellationToken cancellationToken)
    {
        ServiceResponse response;
        try
        {
            response = read switch
            {
                ServiceRead.Query query => await QueryAsync(context, query, cancellationToken).ConfigureAwait(false),
                ServiceRead.Rejection => new ServiceResponse.Result(default),
                _ => new ServiceResponse.Events(await ReadEventsAsync(context, read, cancellationToken).ConfigureAwait(false)),
            };
        }
        finally
        {
            // A permission may have been revoked before the state that was read (A1), so check again. This also applies to errors, whose text reveals something
            // about the service.
            if (context.IsRemote) _ = Access.Demand(context.Caller, RequestOf(read));
        }

        return context.IsRemote && Access.IsEnabled && response is ServiceResponse.Events { Page: var page }
            ? new ServiceResponse.Events(
                page with { Events = [.. page.Events.Where(stored => Allows(context, read.Service, ServiceAccess.Events, stored.Name))] })
            : response;
    }

    private async Task<ServiceResponse> QueryAsync(RequestContext context, ServiceRead.Query read, CancellationToken cancellationToken)
    {
        HostedMachine machine = Find(read.Service, context);
        if (machine.Service!.Messages.Find(read.Message) is not QueryType type || (context.IsRemote && !type.IsExposed))
            throw Unknown(machine.Service, read.Message, context);
        ServiceErrors.CheckLength(type.Name, read.Json.Length, node.Options.Limits.MaxValueBytes);
        object query = ReadPlain(type, read.Json.Span);
        string? caller = Access.State is { IsEnabled: true } accessState ? context.Caller.UserIn(accessState)?.Name : null;
        return new ServiceResponse.Result(await reader
            .QueryAsync(machine, store.Loop.ClusterClock, now => Run(type, query, now with { Caller = caller }), cancellationToken).ConfigureAwait(false));
    }

    private async Task<EventPage> ReadEventsAsync(RequestContext context, ServiceRead read, CancellationToken cancellationToken)
    {
        HostedMachine machine = Find(read.Service, context);
        MessageTable messages = machine.Service!.Messages;
        if (context.IsRemote && !messages.All.Any(static type => type is { Role: MessageRole.Event, IsExposed: true }))
            throw new InvalidRequestException(
                $"The service \"{read.Service}\" exposes no events. To make an event available to remote clients, call AddEvent<T>().Expose().",
                ErrorCodes.NotFound);
        if (read is ServiceRead.Events events)
            return await _events.ReadAsync(machine, events, context.IsRemote ? IsVisible : null, cancellationToken).ConfigureAwait(false);
        EventPosition newest = (await _events.PublishedAsync(machine, cancellationToken).ConfigureAwait(false)).Newest;
        return new EventPage(EventPageStatus.Ok, [], newest, newest);

        bool IsVisible(string name) =>
            messages.Find(name) is { Role: MessageRole.Event, IsExposed: true } && Allows(context, read.Service, ServiceAccess.Events, name);
    }
}
