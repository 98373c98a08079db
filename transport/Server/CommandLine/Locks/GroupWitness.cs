using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// Tells whether a signal went to this whole process group, as Ctrl+C does, and so has reached the command already. The signal itself does not say. So an idle
/// <c>cat</c> stays in the group with its signals blocked, and Linux shows which are pending there.
/// </summary>
internal sealed class GroupWitness : IDisposable
{
    private const string Program = "/bin/cat", PendingField = "ShdPnd:";

    private readonly HashSet<int> _seen = [];
    private Process? _witness = File.Exists("/proc/self/status") ? Start() : null;

    /// <summary>True once for each signal to the group. Without a witness, the signals of keys count as such while the group has the terminal.</summary>
    public bool Take(int signal) => _witness is null ? Signals.MayComeFromKeyboard(signal) : Collect().Remove(signal);

    /// <returns>The signals to the group that have not been taken.</returns>
    public HashSet<int> Collect()
    {
        string[] status = _witness is null ? [] : ProcessTree.UnlessGone(() => File.ReadAllLines($"/proc/{_witness.Id}/status"));
        string mask = Array.Find(status, line => line.StartsWith(PendingField, StringComparison.Ordinal))?[PendingField.Length..] ?? "0";
        ulong pending = ulong.Parse(mask, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        if (pending == 0) return _seen;

        // A blocked signal stays pending for ever, so the next one needs a new witness.
        Dispose();
        _witness = Start();
        _seen.UnionWith(Enumerable.Range(1, Signals.NumberMax).Where(signal => (pending & Signals.BitOf(signal)) != 0));
        return _seen;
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
