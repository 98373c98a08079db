using System.Text.Json;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Services;
using DEngine.Threads;

namespace DEngine;

/// <content>Access to the application's services. A command takes the same path as a put, and every other request takes the same path as a query.</content>
public sealed partial class DEngineClient
{
    private readonly SharedEventReads _eventReads = new();

    /// <summary>
    /// Returns a client for one of the cluster's replicated services. The client can use only the commands, queries and events that the service marks with
    /// <c>Expose()</c>. The cluster checks the service name on each request, not in this call.
    /// </summary>
    /// <param name="name">The name under which the service is registered on the nodes.</param>
    /// <param name="json">The JSON options that the service uses, such as those of a source-generated context, or null to use reflection.</param>
    /// <exception cref="ArgumentException">The name is not a valid service name.</exception>
    /// <remarks>The returned client deserializes JSON on the thread pool, so do not block a thread pool thread on its calls.</remarks>
    public IServiceClient Service(string name, JsonSerializerOptions? json = null) =>
        new ServiceClient(new ServiceChannel(this, name), json) { SharedReads = _eventReads };

    private sealed class ServiceChannel(DEngineClient client, string name) : IServiceChannel
    {
        private readonly byte[] _prefix = NamePrefix.Of(name);

        public string Name => name;

        /// <summary>
        /// How long a read waits for an event. It stays below the silence timeout, after which a node that does not respond is considered dead.
        /// </summary>
        public TimeSpan EventWait =>
            TimeSpan.FromMilliseconds(Math.Min(Timeouts.Finite(client._options.SilenceTimeout).TotalMilliseconds / 3, ServiceRead.WaitMsMax));

        public byte[] Write(string name, object message, JsonSerializerOptions json)
        {
            byte[] written = JsonSerializer.SerializeToUtf8Bytes(message, json.GetTypeInfo(message.GetType()));
            ServiceErrors.CheckLength(name, written.Length, client._options.ValueBytesMax);
            return written;
        }

        public async Call<ReadOnlyMemory<byte>> SendAsync(string message, string idempotencyKey, byte[] json, CancellationToken cancellationToken)
        {
            CommandBuffer command = new ServiceCommand.Call(message, idempotencyKey, json, IsRemote: true).Encode(_prefix);
            WriteResult written = await client.SubmitAsync(command, static (_, written) => written, cancellationToken);
            if (written.Outcome == OperationOutcome.Applied) return ServiceErrors.ReplyIn(written.OtherReply, message);
            throw client.ErrorOf(written.Cause is { } rejection ? written with { Cause = rejection with { Machine = name } } : written);
        }

        public async Task<ServiceResponse> ReadAsync(ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken)
        {
            ServiceResponse response = await AskAsync(read, consistency, cancellationToken).ConfigureAwait(false);

            // A failure that is local to one node makes the client switch away from that node, so each retry goes to another one.
            for (int tries = 1; response is ServiceResponse.Failure { IsNodeLocal: true } && tries < client.CountEndpoints(); tries++)
                response = await AskAsync(read, consistency, cancellationToken).ConfigureAwait(false);
            return response is ServiceResponse.Failure failure ? throw ServiceErrors.Of(failure, read) : response;
        }

        private async Call<ServiceResponse> AskAsync(ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken)
        {
            var remote = new RemoteRead
            {
                Query = read.Encode(),
                OfService = read,
                Consistency = read.Confirmation ?? consistency ?? client._options.DefaultConsistency,
            };

            // The time that a reader waits for an event says nothing about the cluster's speed, so it is neither measured nor traced.
            _ = await (read is ServiceRead.Events events ? client.ReadUntracedAsync(remote, client._options.RequestTimeout + events.Wait, cancellationToken)
                : client.ReadAsync(remote, cancellationToken));
            return remote.ServiceResponse!;
        }
    }

    private int CountEndpoints()
    {
        lock (_gate) return _endpoints.Count;
    }

    /// <content>Handles service responses.</content>
    private sealed partial class Wire
    {
        private bool OnServiceResponse(ulong id, ReadOnlySpan<byte> bytes)
        {
            if (ServiceResponse.TryRead(bytes.ToArray()) is not { } response) return false;
            lock (client._gate)
            {
                client.OnReadResponse(Id, id, ReadStatus.Ready, read =>
                {
                    read.ServiceResponse = response;
                    return new ScanPage([], 0, false);
                });
                if (response is ServiceResponse.Failure { IsNodeLocal: true }) client._router.OnWatchEndedByNode(Id, client._clock.Now);
            }

            return true;
        }
    }
}
