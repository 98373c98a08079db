using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Randomly decides which message a faulty node forges and to which node, from its own random stream. Only one node is faulty at a time, so that the guarantees
/// must hold among all the others.
/// </summary>
internal sealed class ForgeryGenerator(RunPlan plan, SimulatedWorld world)
{
    private static readonly int Kinds = Enum.GetValues<Forgery>().Length;

    private long _generatedCount;
    private int _forger;

    public void Perform()
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Forgery, ++_generatedCount);

        // A leader's messages have the most effect.
        if (_generatedCount == 1 || random.Chance(0.1)) _forger = (int)random.Next(plan.NodeCount);
        if (random.Chance(0.3)) _forger = world.LeaderOr(_forger);
        for (int tries = 12; tries > 0; tries--)
        {
            int receiver = random.Chance(0.4) ? world.LeaderOr(0) : (int)random.Next(plan.NodeCount);
            var step = new ForgeStep(receiver, _forger, (Forgery)random.Next(Kinds), random.Chance(0.7) ? 1 : random.Between(1, 1000));
            if (!world.CanForge(step)) continue;
            world.Perform(step);
            return;
        }
    }
}
