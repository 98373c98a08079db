using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// Detects whether a signal was sent to this whole process group, as Ctrl+C is, and so has already reached the command. A signal does not carry that
/// information. An idle <c>cat</c> process (the witness process, unrelated to a Raft witness) therefore stays in the group with its signals blocked,
/// and Linux shows which signals are pending for it.
/// </summary>
internal sealed class GroupSignalDetector : IDisposable
{
    private const string Program = "/bin/cat", PendingField = "ShdPnd:";

    private readonly HashSet<int> _groupSignals = [];
    private Process? _witness = File.Exists("/proc/self/status") ? Start() : null;

    /// <summary>
    /// Returns true once for each signal that was sent to the group. Without a witness process, keyboard signals count as group signals while the group is in
    /// the terminal's foreground.
    /// </summary>
    public bool Take(int signal) => _witness is null ? Signals.MayComeFromKeyboard(signal) : Collect().Remove(signal);

    /// <returns>The signals that were sent to the group and that <see cref="Take"/> has not consumed yet.</returns>
    public HashSet<int> Collect()
    {
        string[] status = _witness is null ? [] : ProcessTree.ReadOrEmpty(() => File.ReadAllLines($"/proc/{_witness.Id}/status"));
        string mask = Array.Find(status, line => line.StartsWith(PendingField, StringComparison.Ordinal))?[PendingField.Length..] ?? "0";
        ulong pending = ulong.Parse(mask, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        if (pending == 0) return _groupSignals;

        // A blocked signal stays pending forever, so detecting the next one needs a new witness process.
        Dispose();
        _witness = Start();
        _groupSignals.UnionWith(Enumerable.Range(1, Signals.NumberMax).Where(signal => (pending & Signals.BitOf(signal)) != 0));
        return _groupSignals;
    }

    public void Dispose()
    {
        _witness?.Kill();
        _witness?.WaitForExit();
        _witness?.Dispose();
        _witness = null;
    }

    private static Process? Start()
    {
        try
        {
            return Signals.StartWithSignalsBlocked(new(Program) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true });
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
