using System.Globalization;
using System.Runtime.CompilerServices;

namespace DEngine.Server.Running;

/// <summary>
/// Applies, in a Native AOT executable, the heap limit that the regular runtime would read from the environment. Native AOT silently ignores the prefix
/// COMPlus_, and numbers that begin with 0x, which is how the runtime's documentation writes them.
/// </summary>
internal static class HeapLimit
{
    /// <returns>The reason why the limit cannot be applied, or null if it is in effect or none is set.</returns>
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
            catch (InvalidOperationException rejection)
            {
                return $"cannot apply the heap limit DOTNET_{setting}={text}: {rejection.Message}";
            }
        }

        return null;
    }
}
