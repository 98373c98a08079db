using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// A small shell beside the job, which kills the job when this process cannot: after its death, and while it is suspended. It is in the same process group,
/// so it also tells which signals went to the whole group. Where there is no /bin/sh, it does nothing.
/// </summary>
/// <remarks>A parent-death signal would reach the child alone, and .NET runs no code between fork and exec.</remarks>
internal sealed class JobGuard : IDisposable
{
    /// <summary>
    /// Its arguments are the signals to report. It answers each order with a dot, behind the signals that it has had. A signal makes <c>read</c> fail as
    /// the end of the input does, hence <c>woken</c>. The dying parent has the mark too, and is left out, for the guards are among its children.
    /// </summary>
    private const string Script = """
        end() {
          kill -s STOP "$1"
          for list in /proc/"$1"/task/*/children; do
            children=; read -r children <"$list"
            for child in $children; do end "$child"; done
          done
          kill -s KILL "$1"
        }
        end_job() { for root in $roots; do end "$root"; done; }
        trap '' PIPE
        for signal; do trap "woken=1; echo $signal" "$signal"; done
        while woken=; order=; read -r order rest || [ "$woken" ]; do
          case $order in
            expect) mark=$rest ;;
            roots) roots=$rest mark= ;;
            arm) { trap '' "$@"; sleep "$rest"; end_job; } >/dev/null & timer=$! ;;
            disarm) end "$timer"; wait "$timer"; timer= ;;
            '') continue ;;
          esac
          echo .
        done
        trap '' "$@"
        if [ "$mark" ]; then
          roots=$(grep -lF "$mark" /proc/[0-9]*/limits | cut -d / -f 3 | grep -vx "$PPID")
          kill -s STOP $roots
        fi
        roots="$roots $timer"
        end_job
        """;

    private readonly Process? _shell;
    private readonly List<int> _groupSignals = [];
    private int[] _roots = [];

    /// <param name="leavesGroup">Whether it runs in a session of its own, and so survives a kill of this process group. That needs <c>setsid</c>.</param>
    public JobGuard(bool leavesGroup = false)
    {
        if (OperatingSystem.IsWindows()) return;
        string[] shell = ["/bin/sh", "-c", $"exec 2>/dev/null\n{Script}", "lock-guard", .. Signals.Ending.Concat(Signals.Suspending).Select(signal => $"{signal}")];
        ProcessStartInfo start = new(leavesGroup ? "/usr/bin/setsid" : shell[0], leavesGroup ? shell : shell[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        if (Environment.GetEnvironmentVariable("PATH") is { } path) start.Environment["PATH"] = $"/usr/bin:/bin:{path}";
        try
        {
            _shell = Process.Start(start);
        }
        catch (Win32Exception)
        {
            return;
        }

        // Its traps are set when it answers.
        Order("report");
    }

    /// <summary>Until <see cref="Watch"/>, the job is what has this mark: a command runs before its id can be told.</summary>
    public void Expect(JobMark mark) => Order($"expect {mark.Number}");

    /// <summary>Names the processes to kill, with their descendants.</summary>
    public void Watch(int[] roots)
    {
        if (!roots.SequenceEqual(_roots)) Order($"roots {string.Join(' ', _roots = roots)}");
    }

    /// <summary>Kills the job after a time, unless <see cref="Disarm"/> comes first.</summary>
    public void Arm(TimeSpan time) => Order(string.Create(CultureInfo.InvariantCulture, $"arm {Math.Max(0, time.TotalSeconds):0.000}"));

    public void Disarm() => Order("disarm");

    /// <summary>Forgets the signals so far: a process that has started since has not had them.</summary>
    public void ForgetSignals() => _groupSignals.Clear();

    /// <summary>Whether a signal that this process has had went to its whole group, as those of a terminal do. True once for each.</summary>
    public bool TakeGroupSignal(int signal)
    {
        Order("report");
        return _groupSignals.Remove(signal);
    }

    /// <summary>Kills what it still watches.</summary>
    public void Dispose()
    {
        _shell?.StandardInput.BaseStream.Dispose();
        _shell?.Dispose();
    }

    private void Order(string order)
    {
        if (_shell is null) return;
        try
        {
            _shell.StandardInput.BaseStream.Write(Encoding.ASCII.GetBytes($"{order}\n"));
            while (int.TryParse(_shell.StandardOutput.ReadLine(), CultureInfo.InvariantCulture, out int signal)) _groupSignals.Add(signal);
        }
        catch (IOException)
        {
            // The guard has been killed. The job goes on, and its lock is still renewed.
        }
    }
}
