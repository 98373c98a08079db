using DEngine.Network.Service;

namespace DEngine.Events;

/// <summary>Runs one of the application's handlers, of events or of calls, while this node leads.</summary>
internal interface IHandlerRunner
{
    /// <summary>Completes when the tenure is over, the handler has returned, and what it has done is in the log or cannot get there.</summary>
    Task RunAsync(HandlerRun run);
}

/// <summary>What all handlers of a node share during one tenure.</summary>
/// <param name="Service">Writes to the log.</param>
/// <param name="Term">In which this node leads. It fences the clients that handlers inject.</param>
/// <param name="OnFatal">Gets a fault of the engine's own code.</param>
/// <param name="Tenure">Is cancelled at its end.</param>
internal sealed record HandlerRun(StoreService Service, long Term, Action<Exception> OnFatal, CancellationToken Tenure)
{
    public static readonly TimeSpan PauseAfterFailedWrite = TimeSpan.FromMilliseconds(250);

    /// <summary>Rounds up. A timer cuts off the rest, and would end at once again and again.</summary>
    public static TimeSpan WholeMilliseconds(TimeSpan time) => TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(time.TotalMilliseconds)));
}
