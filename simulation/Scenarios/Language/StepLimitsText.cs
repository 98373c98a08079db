using System.Globalization;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>
/// Reads and writes step limits, the engine's internal limits that a run lowers so that it reaches them. They are written as one word, such as
/// <c>DroppedChanges=2/WatchWork=5</c>, or <c>no</c>.
/// </summary>
internal static class StepLimitsText
{
    private const string None = "no";

    public static string Write(StepLimits limits) => string.Join('/', Enum.GetValues<StepLimit>()
        .Where(limit => limits.Of(limit, int.MaxValue) < int.MaxValue)
        .Select(limit => string.Create(CultureInfo.InvariantCulture, $"{limit}={limits.Of(limit, int.MaxValue)}")).DefaultIfEmpty(None));

    public static StepLimits Read(Words words)
    {
        StepLimits limits = default;
        foreach (string part in words.Skip(None) ? [] : words.Next("the limits, such as DroppedChanges=2/WatchWork=5,").Split('/'))
        {
            if (part.Split('=') is not [var name, var number] || !Enum.GetNames<StepLimit>().Contains(name)
                || !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int value) || value == 0)
            {
                throw words.SyntaxError(
                    $"'{part}' is not a valid limit; write NAME=NUMBER, where NUMBER is at least 1 and NAME is one of "
                    + string.Join(", ", Enum.GetNames<StepLimit>()));
            }

            limits = limits.With(Enum.Parse<StepLimit>(name), value);
        }

        return limits;
    }
}
