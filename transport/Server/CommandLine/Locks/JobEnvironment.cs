using System.Text;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// Encodes the command's environment variables as bytes. The runtime replaces bytes that are not valid UTF-8, so an affected variable is read from the
/// operating system instead.
/// </summary>
internal static class JobEnvironment
{
    private const string OwnVariables = "/proc/self/environ";

    /// <param name="variables">This process's environment variables, with any changes for the command.</param>
    /// <returns>The bytes of NAME=VALUE for each variable.</returns>
    public static byte[][] Of(IDictionary<string, string?> variables)
    {
        Dictionary<string, byte[]> inherited = ReadInherited();
        return [.. variables.Select(variable =>
        {
            string text = $"{variable.Key}={variable.Value}";
            bool isAltered = text.Contains('\uFFFD', StringComparison.Ordinal) && variable.Value == Environment.GetEnvironmentVariable(variable.Key);
            return isAltered && inherited.TryGetValue(variable.Key, out byte[]? bytes) ? bytes : Encoding.UTF8.GetBytes(text);
        })];
    }

    private static Dictionary<string, byte[]> ReadInherited()
    {
        Dictionary<string, byte[]> inherited = [];
        ReadOnlySpan<byte> all = File.Exists(OwnVariables) ? File.ReadAllBytes(OwnVariables) : [];
        foreach (Range range in all.Split((byte)0))
        {
            ReadOnlySpan<byte> variable = all[range];
            if (variable.IndexOf((byte)'=') is > 0 and int end) _ = inherited.TryAdd(Encoding.UTF8.GetString(variable[..end]), variable.ToArray());
        }

        return inherited;
    }
}
