namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>Holds if all of several conditions hold.</summary>
internal sealed record AllCondition(string Text, IReadOnlyList<Condition> Parts) : Condition(Text)
{
    public override bool Holds(Scene scene)
    {
        foreach (Condition part in Parts)
        {
            if (!part.Holds(scene)) return false;
        }

        return true;
    }

    public override string Actual(Scene scene)
    {
        Condition? wrong = Parts.FirstOrDefault(part => !part.Holds(scene));
        return wrong is null ? "all of the conditions are true" : $"not {wrong.Text}: {wrong.Actual(scene)}";
    }
}

/// <summary>Holds if at least one of several conditions holds.</summary>
internal sealed record AnyCondition(string Text, IReadOnlyList<Condition> Parts) : Condition(Text)
{
    public override bool Holds(Scene scene)
    {
        foreach (Condition part in Parts)
        {
            if (part.Holds(scene)) return true;
        }

        return false;
    }

    public override string Actual(Scene scene) => string.Join("; ", Parts.Select(part => $"{part.Text}: {part.Actual(scene)}"));
}
