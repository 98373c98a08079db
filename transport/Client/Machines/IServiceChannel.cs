using System.Text.Json;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Threads;

namespace DEngine.Services;

/// <summary>How a <see cref="ServiceClient"/> reaches one service: inside a node's process, or over the native protocol. Any thread.</summary>
internal interface IServiceChannel
{
    /// <summary>Of the service.</summary>
    string Name { get; }

    /// <summary>How long one request waits for the next event.</summary>
    TimeSpan EventWait { get; }

    /// <summary>Writes a command or a query as the service reads it.</summary>
    /// <param name="name">Of the message.</param>
    /// <param name="message">Not null.</param>
    /// <param name="json">The caller's options.</param>
    /// <exception cref="InvalidRequestException">It is too long, or has a value that nodes would read differently.</exception>
    byte[] Write(string name, object message, JsonSerializerOptions json);

    /// <summary>Has a command applied once. A refusal is thrown with its cause.</summary>
    /// <param name="message">The name of the command.</param>
    /// <param name="idempotencyKey">Empty: none.</param>
    /// <param name="json">The command.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The reply as JSON.</returns>
    Call<ReadOnlyMemory<byte>> SendAsync(string message, string idempotencyKey, byte[] json, CancellationToken cancellationToken);

    /// <summary>The answer is never a <see cref="ServiceAnswer.Failure"/>: that is thrown.</summary>
    Task<ServiceAnswer> ReadAsync(ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken);
}
