namespace DEngine.Calls;

/// <summary>A handler of calls that the application has added. Several engines may share it.</summary>
/// <param name="Request">The type of its calls.</param>
/// <param name="Options">How they are made.</param>
/// <param name="Invoke">Gives a request to the application's code. The number is the term in which this node leads, and fences the clients that the handler injects.</param>
internal sealed record CallBinding(Type Request, CallHandlerOptions Options, Func<object, CallAttempt, long, CancellationToken, Task<object?>> Invoke);
