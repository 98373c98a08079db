using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>The typed client of a service, for both embedded and native callers. It is cheap to create, so an application does not need to keep it.</summary>
/// <param name="channel">The channel to the service.</param>
/// <param name="given">The application's JSON options, or null to use reflection.</param>
internal sealed class ServiceClient(IServiceChannel channel, JsonSerializerOptions? given) : IServiceClient
{
    /// <summary>JSON options cache their type metadata, so all clients with the same application options share one derived instance.</summary>
    private static readonly ConditionalWeakTable<object, JsonSerializerOptions> SharedOptions = [];
    private static readonly ConditionalWeakTable<Type, string> Names = [];

    public string Name => channel.Name;

    public IServiceChannel Channel => channel;

    /// <summary>Shares event requests among readers. If it is null, each reader sends its own requests, which is cheap inside a node's process.</summary>
    public SharedEventReads? SharedReads { get; init; }

    private JsonSerializerOptions Json =>
        field ??= SharedOptions.GetValue(given ?? (object)typeof(ServiceClient), static key => ServiceJson.CreateCallerOptions(key as JsonSerializerOptions));

    public ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return SendOnceAsync(command, idempotencyKey: null, cancellationToken);
    }

    public ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, string idempotencyKey, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        ArgumentNullException.ThrowIfNull(idempotencyKey);
        return SendOnceAsync(command, idempotencyKey, cancellationToken);
    }

    public async ValueTask<TResult> QueryAsync<TResult>(
        IQuery<TResult> query, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        string name = NameOf(query);
        ServiceResponse response =
            await channel.ReadAsync(new ServiceRead.Query(Name, name, Write(name, query)), consistency, cancellationToken).ConfigureAwait(false);
        return ReplyJsonReader.Read(((ServiceResponse.Result)response).Json.Span, ContractOf<TResult>())!;
    }

    public async ValueTask<EventPosition> GetNewestPositionAsync(CancellationToken cancellationToken = default) =>
        ((ServiceResponse.Events)await channel.ReadAsync(new ServiceRead.Newest(Name), consistency: null, cancellationToken).ConfigureAwait(false)).Page.Newest;

    public async IAsyncEnumerable<ServiceEvent> ReadEventsAsync(
        EventPosition after = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after.Number, nameof(after));
        for (bool isCaughtUp = false; ;)
        {
            if (await NextPageAsync(after, isCaughtUp, cancellationToken).ConfigureAwait(false) is not { } page) continue;
            if (page.Status != EventPageStatus.Ok) throw ServiceErrors.EventsLost(Name, after, page);
            foreach (StoredEvent stored in page.Events)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (stored.Position.Number > after.Number) yield return new ServiceEvent(stored, Json);
            }

            (after, isCaughtUp) = (page.Next, page.Next == page.Newest);
        }
    }

    private static string NameOf(object message) => Names.GetValue(message.GetType(), NamePrefix.OfMessage);

    private byte[] Write(string name, object message)
    {
        try
        {
            return channel.Write(name, message, Json);
        }
        catch (Exception unfit) when (unfit is JsonException or NotSupportedException)
        {
            throw new InvalidRequestException($"{name} cannot be serialized as JSON, and was not sent: {unfit.Message}");
        }
    }

    private JsonTypeInfo<T> ContractOf<T>() => Json.GetTypeInfo<T>();

    private async ValueTask<TReply> SendOnceAsync<TReply>(ICommand<TReply> command, string? idempotencyKey, CancellationToken cancellationToken)
    {
        if (idempotencyKey is not null) ServiceErrors.CheckKey(idempotencyKey);
        string name = NameOf(command);

        // If the options lack the reply's type, fail before the command is applied.
        JsonTypeInfo<TReply> replies = ContractOf<TReply>();

        // Awaiting a task allocates less than awaiting a call, and continues on the thread pool too.
        ValueTask<ReadOnlyMemory<byte>> sending = channel.SendAsync(name, idempotencyKey ?? "", Write(name, command), cancellationToken);
        ReadOnlyMemory<byte> reply = await sending.ConfigureAwait(false);
        try
        {
            return ReplyJsonReader.Read(reply.Span, replies)!;
        }
        catch (JsonException unfit)
        {
            throw new JsonException(
                $"{name} was applied, but its reply cannot be deserialized as {typeof(TReply).Name}. Use the same message types and JSON options as the "
                + $"service. {unfit.Message}",
                unfit);
        }
    }

    private async Task<EventPage?> NextPageAsync(EventPosition after, bool isCaughtUp, CancellationToken cancellationToken) => SharedReads is { } shared
        ? await shared.NextPageAsync(channel, after, isCaughtUp, cancellationToken).ConfigureAwait(false)
        : (await EventResponse.AskAsync(channel, after, channel.EventWait, cancellationToken).ConfigureAwait(false)).PageOrThrow();
}
