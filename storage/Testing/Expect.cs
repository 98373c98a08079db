namespace DEngine.Testing;

/// <summary>
/// Assertions for the conformance suites. Every failure is one exception type with a descriptive message, so that any test framework displays it well.
/// </summary>
internal static class Expect
{
    public static void That(bool condition, string otherwise)
    {
        if (!condition) throw new ConformanceException(otherwise);
    }

    public static void Throws<T>(Action action, string because)
        where T : Exception
    {
        try
        {
            action();
        }
        catch (T)
        {
            return;
        }
        catch (Exception other) when (other is not ConformanceException)
        {
            throw new ConformanceException($"{because} Expected {typeof(T).FullName}, but it threw {Describe(other)}", other);
        }
        throw new ConformanceException($"{because} Expected {typeof(T).FullName}, but no exception was thrown.");
    }

    /// <summary>Runs every test case, and throws one exception that lists all the cases that failed.</summary>
    /// <returns>The number of cases that passed.</returns>
    public static int All(IEnumerable<(string Name, Action Run)> cases)
    {
        var broken = new List<(string Name, Exception Error)>();
        int passed = 0;
        foreach ((string name, Action run) in cases)
        {
            try
            {
                run();
                passed++;
            }
            catch (Exception error)
            {
                broken.Add((name, error));
            }
        }
        if (broken.Count == 0) return passed;
        string list = string.Join("\n", broken.Select(one => $"- {one.Name}: {Describe(one.Error)}"));
        throw new ConformanceException($"{broken.Count} of {passed + broken.Count} conformance cases failed:\n{list}", broken[0].Error);
    }

    private static string Describe(Exception error) => error is ConformanceException ? error.Message : $"{error.GetType().Name}: {error.Message}";
}
