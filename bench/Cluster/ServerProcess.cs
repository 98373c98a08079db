using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace DEngine.Bench.Cluster;

/// <summary>A node's process, which this class starts and terminates.</summary>
internal sealed class ServerProcess : IDisposable
{
    private const int OutputLinesMax = 20;

    private readonly Process _process;
    private readonly Queue<string> _output = new();
    private readonly Channel<string> _responses = Channel.CreateUnbounded<string>();

    /// <summary>Starts a <c>dengine</c> server.</summary>
    public ServerProcess(string executable, string configPath, string endpoint)
        : this(new ProcessStartInfo(executable, ["start", "--config", configPath]) { Environment = { ["LOG_LEVEL"] = "error" } }, endpoint)
    {
    }

    /// <summary>
    /// Starts an arbitrary program. If <paramref name="readsResponses"/> is true, its standard output is reserved for <see cref="AskAsync"/>.
    /// </summary>
    public ServerProcess(ProcessStartInfo start, string endpoint, bool readsResponses = false)
    {
        Endpoint = endpoint;
        start.RedirectStandardOutput = start.RedirectStandardError = start.RedirectStandardInput = true;
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is null) _responses.Writer.TryComplete();
            else if (readsResponses) _responses.Writer.TryWrite(line.Data);
            else Keep(line.Data);
        };
        _process.ErrorDataReceived += (_, line) => Keep(line.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Endpoint { get; }

    public int Id => _process.Id;

    public TimeSpan ProcessorTime
    {
        get
        {
            ThrowIfEnded();
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    /// <inheritdoc cref="Linux.ProcessorTime"/>
    public TimeSpan ExactProcessorTime
    {
        get
        {
            try
            {
                return Linux.ProcessorTime(Id);
            }
            catch (IOException)
            {
                ThrowIfEnded();
                throw;
            }
        }
    }

    /// <summary>The current resident memory (VmRSS), in bytes.</summary>
    public long ResidentBytes => Memory("VmRSS:");

    /// <summary>The peak resident memory (VmHWM), in bytes.</summary>
    public long PeakResidentBytes => Memory("VmHWM:");

    /// <summary>Suspends the process, with its connections open, until <see cref="Continue"/> is called.</summary>
    public void Pause() => Signal("STOP", OperatingSystem.IsLinux() ? 19 : 17);

    public void Continue() => Signal("CONT", OperatingSystem.IsLinux() ? 18 : 19);

    /// <summary>Sends SIGQUIT, unless the process has ended, and waits for its end.</summary>
    public void Quit()
    {
        if (!_process.HasExited) _ = kill(_process.Id, 3);
        _process.WaitForExit();
    }

    /// <summary>Writes a line to the process, and returns the line that it writes in response.</summary>
    public async Task<string> AskAsync(string line, CancellationToken cancellationToken)
    {
        ThrowIfEnded();
        await _process.StandardInput.WriteLineAsync(line.AsMemory(), cancellationToken);
        if (!await _responses.Reader.WaitToReadAsync(cancellationToken))
        {
            await _process.WaitForExitAsync(cancellationToken);
            ThrowIfEnded();
        }

        return await _responses.Reader.ReadAsync(cancellationToken);
    }

    /// <summary>Waits for a program that exits by itself. Throws an exception with its last output lines unless its exit code is 0.</summary>
    public async Task WaitForSuccessAsync(CancellationToken cancellationToken)
    {
        await _process.WaitForExitAsync(cancellationToken);
        if (_process.ExitCode != 0) ThrowIfEnded();
    }

    public void ThrowIfEnded()
    {
        if (!_process.HasExited) return;

        // Wait for the last output lines, which explain the exit and may still be in the pipe.
        _process.WaitForExit();
        lock (_output)
            throw new IOException(
                $"The process of {Endpoint} ({_process.StartInfo.FileName}) exited with code {_process.ExitCode}:\n{string.Join('\n', _output)}");
    }

    /// <summary>Kills the process. Its data is discarded, so it does not need a graceful shutdown.</summary>
    public void Dispose()
    {
        if (!_process.HasExited) _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    [DllImport("libc")]
    private static extern int kill(int processId, int signal);

    private long Memory(string name)
    {
        ThrowIfEnded();
        return Linux.ProcessFigure(Id, "status", name) * 1024 ?? throw new IOException($"The process of {Endpoint} exited while it was being measured.");
    }

    private void Signal(string name, int number)
    {
        ThrowIfEnded();
        if (kill(_process.Id, number) != 0) throw new IOException($"SIG{name} could not be sent to the node at {Endpoint}.");
    }

    private void Keep(string? line)
    {
        if (line is null) return;
        lock (_output)
        {
            if (_output.Count == OutputLinesMax) _output.Dequeue();
            _output.Enqueue(line);
        }
    }
}
