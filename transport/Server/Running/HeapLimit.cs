using System.Globalization;
using System.Runtime.CompilerServices;

namespace DEngine.Server.Running;

/// <summary>
/// Gives a native program the heap limit that the runtime would take from the environment. Native AOT silently ignores a number that begins with 0x, which is
/// how the runtime's manual writes it, and the prefix COMPlus_.
/// </summary>
internal static class HeapLimit
{
    /// <returns>Why the limit cannot be had; null: it holds, or there is none.</returns>
    public static string? Apply()
    {
        if (RuntimeFeature.IsDynamicCodeSupported) return null;
        foreach (string setting in (string[])["GCHeapHardLimit", "GCHeapHardLimitPercent"])
        {
            string text = Environment.GetEnvironmentVariable($"DOTNET_{setting}") ?? Environment.GetEnvironmentVariable($"COMPlus_{setting}") ?? "";
            ReadOnlySpan<char> digits = text.AsSpan().Trim();
            if (digits is ['0', 'x' or 'X', ..]) digits = digits[2..];
            if (!ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong limit) || limit == 0) continue;
            AppContext.SetData(setting, limit);
            try
            {
                GC.RefreshMemoryLimit();
                return null;
            }
            catch (InvalidOperationException refusal)
            {
                return $"cannot apply the heap limit DOTNET_{setting}={text}: {refusal.Message}";
            }
        }

        return null;
    }
}
