using DEngine.DependencyInjection;

namespace DEngine.Calls;

/// <summary>A handler for external calls that the application has added. Several engines may share it.</summary>
/// <param name="Request">The request type of the calls that it handles.</param>
/// <param name="Options">The options that control how the calls are made.</param>
/// <param name="Invoke">
/// Passes a request to the application's code. The fence applies to the clients that the handler injects.
/// </param>
internal sealed record CallBinding(Type Request, CallHandlerOptions Options, Func<object, CallAttempt, Fence, CancellationToken, Task<object?>> Invoke);
