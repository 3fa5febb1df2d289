import { Guess } from "../controls/guess";
import type { Playback } from "./playback";

/** The question below a figure's caption, if its script has one. */
export function PredictionLine({ playback }: { playback: Playback }) {
  const { prediction } = playback;
  if (!prediction) return null;

  const [guess, answer] = [playback.guess.value, playback.answer.value];
  return (
    <div class={playback.isAwaitingGuess.value ? "prediction is-due" : "prediction"}>
      <b>Predict:</b>{" "}
      <Guess
        quiz={prediction}
        guess={guess}
        isAnswered={answer !== undefined}
        onOpen={() => (playback.isPlaying.value = false)}
        onGuess={(choice) => playback.predict(choice)}
      />{" "}
      <b role="status">{answer !== undefined && (answer === guess ? "That is right." : `The outcome: ${answer}.`)}</b>
    </div>
  );
}
