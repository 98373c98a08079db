using System.Diagnostics.CodeAnalysis;

namespace DEngine.Events;

/// <summary>
/// Marks all code that a handler runs for one event or call. The mark identifies the commands that this code sends, which are exempt from the limits that apply
/// to ordinary callers.
/// </summary>
internal sealed class HandlerFlow
{
    private static readonly AsyncLocal<HandlerFlow?> Current = new();

    private volatile string? _machine;

    /// <summary>The state machine whose event or call the calling code is handling, or null if the code is not part of a handler.</summary>
    public static string? Machine => Current.Value?._machine;

    /// <summary>Runs a handler in its own task, so that even a handler that blocks can be reported and abandoned.</summary>
    /// <returns>The exception that the handler threw, or null if it succeeded.</returns>
    [SuppressMessage("Design", "CA1031", Justification = "An exception in application code must not stop the node.")]
    public static Task<Exception?> RunAsync(string machine, Func<Task> handle) => Task.Run(async () =>
    {
        HandlerFlow flow = Current.Value = new HandlerFlow { _machine = machine };
        try
        {
            await handle().ConfigureAwait(false);
            return null;
        }
        catch (Exception failure)
        {
            return failure;
        }
        finally
        {
            // Any tasks that the handler has left running are ordinary callers from now on.
            flow._machine = null;
        }
    });
}
