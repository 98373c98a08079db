using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Ends a child process with all that it has started. A shell that ends alone leaves its running command behind, without the lock.</summary>
internal static class ProcessTree
{
    private const int Terminate = 15;

    /// <summary>Ctrl+C has reached the child from the terminal already, and many programs skip their cleanup at a second signal.</summary>
    private static readonly TimeSpan InterruptTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan GraceTime = TimeSpan.FromSeconds(10);

    /// <summary>Sends SIGTERM, and kills what is left after a grace time, or as soon as the token is cancelled.</summary>
    public static async Task StopAsync(Process child, PosixSignal cause, CancellationToken cancellationToken)
    {
        List<Process> tree = [child, .. DescendantsOf(child.Id)];
        if (cause == PosixSignal.SIGINT)
            await WaitAsync(tree, InterruptTime, cancellationToken).ConfigureAwait(false);
        foreach (Process process in tree.Where(process => !OperatingSystem.IsWindows() && !process.HasExited))
            _ = Signal(process.Id, Terminate);
        await WaitAsync(tree, GraceTime, cancellationToken).ConfigureAwait(false);
        tree.ForEach(Kill);
        tree[1..].ForEach(process => process.Dispose());
    }

    public static void Kill(Process process)
    {
        try
        {
            process.Kill(entireProcessTree: true);
        }
        catch (Exception e) when (e is AggregateException or Win32Exception)
        {
            // A process of another user, as under sudo, can only be waited for.
        }
    }

    private static async Task WaitAsync(List<Process> tree, TimeSpan time, CancellationToken cancellationToken) =>
        await Task.WhenAll(tree.Select(process => process.WaitForExitAsync(CancellationToken.None))).WaitAsync(time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>None where the system has no /proc.</summary>
    private static List<Process> DescendantsOf(int parent)
    {
        List<Process> found = [];
        foreach (int id in ChildrenOf(parent))
        {
            try
            {
                found.Add(Process.GetProcessById(id));
                found.AddRange(DescendantsOf(id));
            }
            catch (ArgumentException)
            {
                // It has just ended.
            }
        }
        return found;
    }

    private static int[] ChildrenOf(int parent)
    {
        try
        {
            return [.. Directory.GetDirectories($"/proc/{parent}/task")
                .SelectMany(thread => File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Select(id => int.Parse(id, CultureInfo.InvariantCulture))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int processId, int signal);
}
