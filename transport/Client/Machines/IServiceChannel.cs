using System.Text.Json;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Threads;

namespace DEngine.Services;

/// <summary>
/// The channel through which a <see cref="ServiceClient"/> reaches one service, either inside a node's process or over the native protocol. Thread-safe.
/// </summary>
internal interface IServiceChannel
{
    /// <summary>The name of the service.</summary>
    string Name { get; }

    /// <summary>How long one request waits for the next event.</summary>
    TimeSpan EventWait { get; }

    /// <summary>Serializes a command or a query in the form that the service reads.</summary>
    /// <param name="name">The name of the message.</param>
    /// <param name="message">The command or query, which must not be null.</param>
    /// <param name="json">The caller's JSON options.</param>
    /// <exception cref="InvalidRequestException">The message is too long, or has a value that nodes would read differently.</exception>
    byte[] Write(string name, object message, JsonSerializerOptions json);

    /// <summary>Sends a command, which is applied once. A rejection is thrown as an exception with its cause.</summary>
    /// <param name="message">The name of the command.</param>
    /// <param name="idempotencyKey">The idempotency key, or empty for none.</param>
    /// <param name="json">The command as JSON.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The reply as JSON.</returns>
    Call<ReadOnlyMemory<byte>> SendAsync(string message, string idempotencyKey, byte[] json, CancellationToken cancellationToken);

    /// <summary>Performs a read. The response is never a <see cref="ServiceResponse.Failure"/>, because a failure is thrown as an exception.</summary>
    Task<ServiceResponse> ReadAsync(ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken);
}
