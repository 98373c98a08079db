using DEngine.DependencyInjection;
using DEngine.Network.Service;

namespace DEngine.Events;

/// <summary>Runs one of the application's event handlers or call handlers during a tenure, the period in which a leader may run them.</summary>
internal interface IHandlerRunner
{
    /// <summary>
    /// Runs the handler. Completes when the tenure has ended, the handler has returned, and its progress has been written to the log or cannot be written.
    /// </summary>
    Task RunAsync(HandlerRun run);
}

/// <summary>What all handlers of a node share during one tenure.</summary>
/// <param name="Service">The request service, for writing to the log.</param>
/// <param name="Fence">The term in which this node leads, and its fencing token. It fences the clients that handlers inject.</param>
/// <param name="OnFatal">Receives any fatal error in the engine's own code.</param>
/// <param name="Tenure">A token that is canceled when the tenure ends.</param>
internal sealed record HandlerRun(StoreService Service, Fence Fence, Action<Exception> OnFatal, CancellationToken Tenure)
{
    public static readonly TimeSpan PauseAfterFailedWrite = TimeSpan.FromMilliseconds(250);

    /// <summary>Rounds a delay up to whole milliseconds. A timer truncates the fraction, and would otherwise fire immediately, again and again.</summary>
    public static TimeSpan WholeMilliseconds(TimeSpan time) => TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(time.TotalMilliseconds)));
}
