using System.Diagnostics;
using System.Text;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.Support;

/// <summary>A running client program, with its input and its two outputs.</summary>
internal sealed class Tool : IDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _out = new(), _error = new();

    public Tool(string program, IEnumerable<string> arguments, string? user = null, string directory = "")
    {
        ProcessStartInfo start = new(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UserName = user,
            WorkingDirectory = directory,
        };

        // All nodes are on loopback, and a developer's own settings must not lead a client to another cluster.
        foreach (string name in start.Environment.Keys.Where(IsRedirection).ToArray()) start.Environment.Remove(name);
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => Append(_out, line.Data);
        _process.ErrorDataReceived += (_, line) => Append(_error, line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Out => Read(_out);

    public string Error => Read(_error);

    public StreamWriter In => _process.StandardInput;

    public bool HasExited => _process.HasExited;

    public async Task UntilPrintedAsync(string text)
    {
        await Waiting.UntilAsync(() => Out.Contains(text, StringComparison.Ordinal) || _process.HasExited, () => $"no \"{text}\" from {this}");
        if (_process.HasExited) await _process.WaitForExitAsync();
        Assert.True(Out.Contains(text, StringComparison.Ordinal), $"no \"{text}\" from {this}");
    }

    /// <returns>The exit code.</returns>
    public async Task<int> EndAsync()
    {
        In.Close();
        Task exit = _process.WaitForExitAsync();
        await exit.WaitAsync(3 * RealCluster.WaitLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(exit.IsCompleted, $"no end of {this}");
        return _process.ExitCode;
    }

    /// <summary>Sends SIGINT, as Ctrl+C does, and returns the exit code.</summary>
    public async Task<int> InterruptAsync()
    {
        using Process kill = Process.Start("kill", ["-INT", $"{_process.Id}"]);
        await kill.WaitForExitAsync();
        return await EndAsync();
    }

    public override string ToString() => $"{_process.StartInfo.FileName} {string.Join(' ', _process.StartInfo.ArgumentList)}\n{Out}{Error}";

    /// <summary>Kills the process and all its children, as kill -9 does.</summary>
    public void Kill()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit(RealCluster.WaitLimit);
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private static bool IsRedirection(string variable) => variable.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase)
        || variable.StartsWith("ETCD", StringComparison.Ordinal) || variable.StartsWith("PATRONI", StringComparison.Ordinal)
        || variable.StartsWith("PG", StringComparison.Ordinal);

    private static void Append(StringBuilder text, string? line)
    {
        if (line is null) return;
        lock (text) text.Append(line).Append('\n');
    }

    private static string Read(StringBuilder text)
    {
        lock (text) return text.ToString();
    }
}
