using System.Diagnostics.CodeAnalysis;

namespace DEngine.Events;

/// <summary>Marks all code that a handler runs for one event or call. The commands that it sends are known by this, and pass the bounds that hold for callers.</summary>
internal sealed class HandlerFlow
{
    private static readonly AsyncLocal<HandlerFlow?> Current = new();

    private volatile string? _machine;

    /// <summary>The state machine whose event or call the calling code handles; null: the code is no handler.</summary>
    public static string? Machine => Current.Value?._machine;

    /// <summary>Runs a handler in a task of its own, so that one that blocks can be reported and given up too.</summary>
    /// <returns>What it has thrown; null: it has succeeded.</returns>
    [SuppressMessage("Design", "CA1031", Justification = "No fault of the application's code may end the node.")]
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
            // Tasks that the handler has left behind are ordinary callers from now on.
            flow._machine = null;
        }
    });
}
