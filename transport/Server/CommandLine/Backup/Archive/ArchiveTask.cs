using DEngine.Server.CommandLine.Import;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>
/// A command's long-running work on an archive. It shows a progress bar if standard error is a screen. While it exists, Ctrl+C cancels the work instead of
/// ending the process, so that the command can remove its temporary files.
/// </summary>
internal sealed class ArchiveTask : IProgress<double>, IDisposable
{
    private const int Steps = 1000;

    /// <summary>How long interrupted work may take to end. A read from an unresponsive archive never ends.</summary>
    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromSeconds(2);

    private readonly Terminal _terminal;
    private readonly StopSignal _signal = new();
    private readonly Lock _gate = new();
    private (string Title, long DueMs)? _step;
    private ProgressBar? _bar;

    public ArchiveTask(Terminal terminal)
    {
        _terminal = terminal;

        // The source has no timer, so it needs no disposal, and a late signal can still use it.
        var interruption = new CancellationTokenSource();
        Interrupted = interruption.Token;
        _ = _signal.Arrived.ContinueWith(_ => interruption.Cancel(), TaskScheduler.Default);
    }

    public CancellationToken Interrupted { get; }

    /// <summary>Starts a new progress bar for subsequent reports. It appears with the first report after the delay.</summary>
    public void BeginBar(string title, long delayMs = 0)
    {
        EndBar();
        lock (_gate) _step = _terminal.IsErrorScreen ? (title, Environment.TickCount64 + delayMs) : null;
    }

    /// <summary>Ends the progress bar, which frees the line for other output.</summary>
    public void EndBar()
    {
        lock (_gate)
        {
            _bar?.Dispose();
            (_bar, _step) = (null, null);
        }
    }

    /// <summary>Prints a warning on its own line. The progress bar starts again below it.</summary>
    public void Warn(string message)
    {
        lock (_gate)
        {
            _bar?.Dispose();
            _bar = null;
            _terminal.Warn(message);
        }
    }

    public void Report(double value)
    {
        lock (_gate)
        {
            if (_step is { } step && Environment.TickCount64 >= step.DueMs)
                (_bar ??= new ProgressBar(_terminal.Error, step.Title, Steps)).Show((long)(value * Steps));
        }
    }

    /// <summary>Blocks until the work has finished, and ends the progress bar.</summary>
    /// <param name="work">The work, which must have been given <see cref="Interrupted"/>.</param>
    /// <exception cref="CommandFailedException">The archive does not contain what was requested, or a file is corrupted.</exception>
    /// <exception cref="OperationCanceledException">The command was interrupted.</exception>
    public T Wait<T>(Task<T> work)
    {
        try
        {
            if (Task.WaitAny(work, _signal.Arrived) != 0 && Task.WaitAny([work], CancellationTimeout) != 0) throw new OperationCanceledException();
            return work.GetAwaiter().GetResult();
        }
        catch (Exception rejection) when (rejection is RestorePointException or InvalidDataException)
        {
            throw new CommandFailedException(ExitCode.No, rejection.Message);
        }
        finally
        {
            EndBar();
        }
    }

    public void Dispose()
    {
        EndBar();
        _signal.Dispose();
    }
}
