using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// A child process with all that it has started. On Linux this process adopts those whose parent ends, for a shell that ends alone leaves its running command
/// behind. Where the system has no /proc, only the child itself is known.
/// </summary>
internal sealed class ProcessTree : IDisposable
{
    private const int SetChildSubreaper = 36, NoHang = 1;

    /// <summary>Children from before, such as the guard, or those of a shell that has replaced itself with this program.</summary>
    private readonly int[] _strangers = ChildrenOf(Environment.ProcessId);

    public ProcessTree(Func<Process> start)
    {
        Adopt(true);
        try
        {
            Child = start();
        }
        catch
        {
            Adopt(false);
            throw;
        }
    }

    public Process Child { get; }

    /// <summary>Whether it has made a process group of its own, as timeout does.</summary>
    public bool HasChildLeftGroup => HasLeftGroup(Child.Id);

    /// <summary>The child and the adopted processes, as far as they run. It reaps those that have ended.</summary>
    public int[] Roots()
    {
        while (true)
        {
            // A process hands its children over before it can be reaped, so a list behind which none has ended is whole.
            int[] child = Child.HasExited ? [] : [Child.Id];
            int[] adopted = [.. ChildrenOf(Environment.ProcessId).Except([.. _strangers, .. child])];
            int[] ended = Array.FindAll(adopted, process => Reap(process, 0, NoHang) != 0);
            if (ended.Length == 0) return [.. child, .. adopted];
        }
    }

    /// <summary>The processes that a signal to this process group would miss.</summary>
    public static int[] OutsideGroup(int[] roots) => [.. roots.SelectMany(WithDescendants).Where(HasLeftGroup)];

    /// <summary>Parents get it before their children, so that none goes on to its next step.</summary>
    public void Send(int signal) => Signals.Send([.. Roots().SelectMany(WithDescendants)], signal);

    /// <summary>Stops each process before it lists its children, so that none starts another unseen.</summary>
    public void Freeze() => Array.ForEach(Roots(), Freeze);

    public void Kill()
    {
        Send(Signals.Kill);
        try
        {
            Child.Kill(entireProcessTree: true);
        }
        catch (Exception e) when (e is AggregateException or Win32Exception)
        {
            // A process of another user, as under sudo, can only be waited for.
        }
    }

    public void Dispose()
    {
        Adopt(false);
        Child.Dispose();
    }

    private static bool HasLeftGroup(int process) => GroupOf(process) is > 0 and var group && group != GroupOf(0);

    private static void Adopt(bool adopts)
    {
        if (OperatingSystem.IsLinux()) _ = Control(SetChildSubreaper, adopts ? 1 : 0, 0, 0, 0);
    }

    private static void Freeze(int process)
    {
        Signals.Send([process], Signals.Stop);
        Array.ForEach(ChildrenOf(process), Freeze);
    }

    private static IEnumerable<int> WithDescendants(int process) => ChildrenOf(process).SelectMany(WithDescendants).Prepend(process);

    private static int[] ChildrenOf(int parent) =>
    [
        .. from thread in UnlessGone(() => Directory.GetDirectories($"/proc/{parent}/task"))
           from id in UnlessGone(() => File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))
           select int.Parse(id, CultureInfo.InvariantCulture),
    ];

    private static string[] UnlessGone(Func<string[]> read)
    {
        try
        {
            return OperatingSystem.IsLinux() ? read() : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    [DllImport("libc", EntryPoint = "prctl")]
    private static extern int Control(int option, nint value, nint third, nint fourth, nint fifth);

    [DllImport("libc", EntryPoint = "waitpid")]
    private static extern int Reap(int process, nint status, int options);

    [DllImport("libc", EntryPoint = "getpgid")]
    private static extern int GroupOf(int process);
}
