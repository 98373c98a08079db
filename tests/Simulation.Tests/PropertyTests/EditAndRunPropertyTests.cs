using DEngine.Simulation.Tests.PropertyTests.Edits;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Checks the promises of "Edit and run during development" in docs/guides/releases.md, and their limits (U6, U7).</summary>
public sealed class EditAndRunPropertyTests
{
    [Fact]
    public void Edits_keep_the_data_of_a_single_member_and_are_rejected_with_a_second_member_or_continuous_backup()
    {
        HashSet<EditSituation> reached = [];
        Seeds.Check(60, random =>
        {
            using var run = new EditAndRunProperty(new TestDice(random), reached);
            run.Check();
        });
        Assert.Empty(Enum.GetValues<EditSituation>().Except(reached));
    }
}
